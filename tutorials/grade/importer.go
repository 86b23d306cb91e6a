package grade

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"logbook/engine/record"
)

// Importer checks a parser for logs in format 0. It must return the values and timestamps of an intact log, and reject
// every incomplete frame, wrong length and wrong offset.
func Importer(readLog func(data []byte) ([]record.Record, error)) (err error) {
	var last lastCall
	defer last.catch(&err)

	var log []byte
	var want []record.Record
	ends := []int{0} // the positions at which a log may end
	for i, value := range []string{"DTW to LAS", "", string(make([]byte, 300)), "x"} {
		r := record.Record{Value: []byte(value), Timestamp: time.Unix(978310020+int64(i), 123456789)}
		if log, err = record.V0.AppendFrames(log, []record.Record{r}, record.Encoding{BaseOffset: int64(i)}); err != nil {
			return err
		}
		want, ends = append(want, r), append(ends, len(log))
	}
	for size := range len(log) + 1 {
		last.trace("reading the first %d bytes of a log whose frames end at %v", size, ends[1:])
		got, err := readLog(slices.Clone(log)[:size]) // the rest stays within the capacity, as in a reused buffer
		n := slices.Index(ends, size)
		switch {
		case n < 0 && err == nil:
			return fmt.Errorf("a log that ends in the middle of a frame, after %d bytes, was accepted", size)
		case n < 0:
			continue
		case err != nil:
			return fmt.Errorf("an intact log of %d records was rejected: %w", n, err)
		case len(got) != n:
			return fmt.Errorf("an intact log of %d records gave %d", n, len(got))
		}
		for i, r := range got {
			if !bytes.Equal(r.Value, want[i].Value) {
				return fmt.Errorf("record %d has the value %.20q, expected %.20q", i, r.Value, want[i].Value)
			}
			if !r.Timestamp.Equal(want[i].Timestamp) {
				return fmt.Errorf("record %d has the timestamp %v, expected %v", i, r.Timestamp.UTC(), want[i].Timestamp.UTC())
			}
		}
	}
	for i, start := range ends[:len(want)] {
		for _, field := range []struct {
			name string
			at   int // of its last four bytes
		}{{"record_length", 0}, {"offset", 8}, {"payload_length", 20}} {
			right := binary.BigEndian.Uint32(log[start+field.at:])
			for _, wrong := range []uint32{right + 1, right - 1, math.MaxUint32} {
				corrupt := slices.Clone(log)
				binary.BigEndian.PutUint32(corrupt[start+field.at:], wrong)
				last.trace("reading a log whose frame %d has the %s %d", i, field.name, wrong)
				if _, err := readLog(corrupt); err == nil {
					return fmt.Errorf("a log was accepted whose frame %d has the %s %d instead of %d", i, field.name, wrong, right)
				}
			}
		}
	}
	return nil
}
