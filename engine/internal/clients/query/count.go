package query

import (
	"cmp"
	"context"
	"fmt"
	"iter"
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
	watched := newWatchedColumn(by)
	s.Matcher.watched = append(s.Matcher.watched, watched)
	notations := map[string]string{} // the first notation of each number and time, by its normal form
	var values []Value
	err = s.Each(ctx, func(r *Record) error {
		if err := s.Matcher.decode(ctx, r, by.source); err != nil {
			return err
		}
		total++
		values = s.Matcher.appendValues(values[:0], by, r)
		s.Matcher.watch(ctx, watched, r, len(values) > 0)
		for v := range countedValues(values, by.nested) {
			key := Count{Kind: v.Kind, Text: v.String()}
			if v.Kind == Number || v.Kind == JSON {
				key.Kind = String
			}
			if normal := v.normalForm(); normal != "" {
				key.Text = cmp.Or(notations[normal], key.Text)
				notations[normal] = key.Text
			}

			e := entries[key]
			if e.records == 0 {
				size += len(key.Text)
			}
			if e.last != total {
				entries[key] = entry{e.records + 1, total}
			}
			if len(entries) > maxValues || size > maxBytes {
				return fmt.Errorf("%q has too many distinct values to count: the limit is %d values or %d MiB; narrow the query, or count by another column",
					by.Name, maxValues, maxBytes>>20)
			}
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

// countedValues yields what a record counts for: a column's values, a missing value if it has none, or the elements of a
// field's arrays.
func countedValues(values []Value, isField bool) iter.Seq[Value] {
	return func(yield func(Value) bool) {
		switch {
		case len(values) == 0:
			yield(Value{})
		case isField:
			for _, v := range values {
				for element := range v.elements() {
					if !yield(element) {
						return
					}
				}
			}
		default:
			slices.Values(values)(yield)
		}
	}
}
