package query

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// Limits on the distinct values of one count, which bound its memory.
const (
	maxDistinct      = 1_000_000
	maxDistinctBytes = 128 << 20
)

// Count is the number of records that have a value.
type Count struct {
	Kind    Kind // Missing, Null, Binary, or String for every other value
	Text    string
	Records int64
}

// Count counts the scan's matches by the value of a column, and returns the most frequent value first. A record with
// several values, as in an array, counts once for each. total is the number of matches.
func (s *Scan) Count(ctx context.Context, by Column) (counts []Count, total int64, err error) {
	return s.count(ctx, by, maxDistinct, maxDistinctBytes)
}

func (s *Scan) count(ctx context.Context, by Column, maxValues, maxBytes int) (counts []Count, total int64, err error) {
	type entry struct{ records, last int64 } // last identifies the last record that had the value
	entries, size := map[Count]entry{}, 0
	watched := &watchedColumn{Column: by}
	s.Matcher.watched = append(s.Matcher.watched, watched)
	var values []Value
	err = s.Each(ctx, func(r *Record) error {
		if err := s.Matcher.decode(ctx, r, by.source); err != nil {
			return err
		}
		total++
		if values = by.appendValues(values[:0], r); len(values) == 0 || !by.isValid(r) {
			values = append(values[:0], Value{})
		}
		s.Matcher.watch(watched, r, values[0].Kind != Missing)
		if v := values[0]; by.nested && len(values) == 1 && v.Kind == JSON && v.Data[0] == '[' {
			values = elementsOf(values[:0], v)
		}
		for _, v := range values {
			key := Count{Kind: v.Kind, Text: v.String()}
			if v.Kind == Number || v.Kind == JSON {
				key.Kind = String
			}
			e := entries[key]
			if e.records == 0 {
				size += len(key.Text)
			}
			if e.last != total {
				entries[key] = entry{e.records + 1, total}
			}
		}
		if len(entries) > maxValues || size > maxBytes {
			return fmt.Errorf("%q has too many distinct values to count: the limit is %d values or %d MiB; narrow the query, or count by another column",
				by.Name, maxValues, maxBytes>>20)
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	counts = make([]Count, 0, len(entries))
	for c, e := range entries {
		c.Records = e.records
		counts = append(counts, c)
	}
	slices.SortFunc(counts, func(a, b Count) int {
		return cmp.Or(cmp.Compare(b.Records, a.Records), strings.Compare(a.Text, b.Text), cmp.Compare(a.Kind, b.Kind))
	})
	return counts, total, nil
}

// elementsOf appends the elements of an array to an empty slice, or the array itself if it has none.
func elementsOf(out []Value, array Value) []Value {
	for m := (members{data: array.Data}); m.next(); {
		out = append(out, jsonValue(m.value))
	}
	if len(out) == 0 {
		return append(out, array)
	}
	return out
}
