package grade

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"logbook/engine/lab"
	"logbook/engine/record"
)

// ReadCommitted checks a read_committed consumer on generated logs with interleaved transactions.
func ReadCommitted(committed func(batches []record.Frame) []string) (err error) {
	var last lastCall
	defer last.catch(&err)

	random := rand.New(rand.NewPCG(18, 0))
	for trial := range 1000 {
		log := transactionalLog{open: map[int64][]string{}}
		for range trial / 100 {
			log.appendBatch(random)
		}
		last.trace("reading the log %q", log.lines)
		got := committed(log.batches)
		if err := log.checkDelivered(got); err != nil {
			return fmt.Errorf("for the log\n  %s\nyou returned %v: %w", strings.Join(log.lines, "\n  "), got, err)
		}
	}
	return nil
}

// transactionalLog is a generated partition. Its values are letters, in alphabetical order.
type transactionalLog struct {
	batches         []record.Frame
	lines           []string // a description of each batch
	values, aborted []string
	open            map[int64][]string // the values of each producer's open transaction
}

// appendBatch appends records or a marker. Producers 1 and 2 are transactional.
func (l *transactionalLog) appendBatch(random *rand.Rand) {
	producer, encoding := random.Int64N(3), record.Encoding{Timestamp: time.Unix(978307200, 0)}
	var data []byte
	var line string
	if len(l.open[producer]) > 0 && random.IntN(3) > 0 {
		marker := record.Marker{ProducerID: producer, Commit: random.IntN(2) == 0}
		data, line = lab.Must(marker.AppendFrame(nil, encoding.Timestamp)), fmt.Sprintf("producer %d: marker, commit=%v", producer, marker.Commit)
		if !marker.Commit {
			l.aborted = append(l.aborted, l.open[producer]...)
		}
		delete(l.open, producer)
	} else {
		first := len(l.values)
		for range 1 + random.IntN(2) {
			l.values = append(l.values, string(rune('a'+len(l.values))))
		}
		values := l.values[first:]
		line = fmt.Sprint("no transaction: ", values)
		if producer > 0 {
			encoding.Producer, encoding.Transactional = &record.Producer{ID: producer}, true
			l.open[producer], line = append(l.open[producer], values...), fmt.Sprintf("producer %d: %v", producer, values)
		}
		data = lab.Must(record.V2.AppendFrames(nil, lab.Values(values...), encoding))
	}
	if n := len(l.batches); n > 0 {
		data[7] = byte(l.batches[n-1].NextOffset()) // the low byte of the base offset, which the checksum does not cover
	}
	l.batches, l.lines = append(l.batches, lab.Must(record.V2.Parse(data))), append(l.lines, line)
}

func (l *transactionalLog) checkDelivered(got []string) error {
	stable, visible := true, 0
	for _, value := range l.values {
		stable = stable && !slices.Contains(l.open[1], value) && !slices.Contains(l.open[2], value)
		switch delivered, aborted := slices.Contains(got, value), slices.Contains(l.aborted, value); {
		case delivered && aborted:
			return fmt.Errorf("%s was aborted", value)
		case delivered && !stable:
			return fmt.Errorf("%s is not below the last stable offset", value)
		case delivered:
			visible++
		case stable && !aborted:
			return fmt.Errorf("%s is missing", value)
		}
	}
	if len(got) > visible {
		return errors.New("that includes a duplicate or a marker")
	}
	if !slices.IsSorted(got) {
		return errors.New("the values are not in offset order")
	}
	return nil
}
