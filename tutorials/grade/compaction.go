package grade

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"

	"logbook/engine/record"
)

// Compaction checks that compact removes exactly the records that a later record below the offset active replaces,
// and keeps the others unchanged and in order.
func Compaction(compact func(records []record.Record, active int64) []record.Record) (err error) {
	var last lastCall
	defer last.catch(&err)

	random := rand.New(rand.NewPCG(20, 0))
	for trial := range 400 {
		var log []record.Record
		var next int64
		for range trial / 40 {
			r := record.Record{Offset: next, Key: []byte{byte('a' + random.IntN(3))}}
			if random.IntN(4) > 0 {
				r.Value = fmt.Append(nil, "v", next)
			}
			log, next = append(log, r), next+1+random.Int64N(2)
		}
		active := random.Int64N(next + 1)
		last.trace("compact(%v, %d)", formatKeyed(log), active)
		got := compact(slices.Clone(log), active)
		if err := checkCompacted(log, got, active); err != nil {
			return fmt.Errorf("compact(%v, %d) = %v: %w", formatKeyed(log), active, formatKeyed(got), err)
		}
	}
	return nil
}

func checkCompacted(log, got []record.Record, active int64) error {
	for i, r := range got {
		if !slices.ContainsFunc(log, func(original record.Record) bool { return reflect.DeepEqual(r, original) }) {
			return fmt.Errorf("the record at offset %d was changed or moved", r.Offset)
		}
		if i > 0 && got[i-1].Offset >= r.Offset {
			return fmt.Errorf("offset %d is out of order", r.Offset)
		}
	}
	for i, r := range log {
		replaced := slices.ContainsFunc(log[i+1:], func(later record.Record) bool { return later.Offset < active && bytes.Equal(later.Key, r.Key) })
		kept := slices.ContainsFunc(got, func(g record.Record) bool { return g.Offset == r.Offset })
		if !kept && !replaced {
			return fmt.Errorf("offset %d is lost, although no record in a closed segment replaces it", r.Offset)
		}
		if kept && replaced {
			return fmt.Errorf("offset %d is obsolete, but was kept", r.Offset)
		}
	}
	return nil
}

func formatKeyed(records []record.Record) (out []string) {
	for _, r := range records {
		out = append(out, fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, r.Value))
	}
	return out
}
