package query

import (
	"context"
	"fmt"
	"math"
	"time"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Span is the part of a partition that a query reads.
type Span struct {
	// Bounds is the readable range when the query started. It ends at the last stable offset.
	Bounds browse.Range
	// HighWatermark is above Bounds.End if an open transaction hides records.
	HighWatermark int64
	// Start and Stop are the offsets of From and Until. They can lie outside Bounds. Without a bound, Stop is math.MaxInt64.
	Start, Stop int64
}

// Range returns the offsets of the span that can be read.
func (s Span) Range() browse.Range {
	end := min(s.Stop, s.Bounds.End)
	return browse.Range{Partition: s.Bounds.Partition, Start: min(max(s.Start, s.Bounds.Start), end), End: end}
}

// isBlocked reports whether an open transaction hides a part of the span.
func (s Span) isBlocked() bool {
	return max(s.Start, s.Bounds.End) < min(s.Stop, s.HighWatermark)
}

// maxBlockedNotes limits the notes about open transactions, each of which takes several requests.
const maxBlockedNotes = 5

// BlockedNotes says which offsets of the spans are hidden by open transactions, and names the transactions.
func BlockedNotes(ctx context.Context, t stream.Transport, spans []Span) (notes []string) {
	var blocked int64
	for _, s := range spans {
		if !s.isBlocked() {
			continue
		}
		blocked++
		if blocked <= maxBlockedNotes {
			notes = append(notes, s.describeBlock(ctx, t))
		}
	}
	if blocked > maxBlockedNotes {
		notes = append(notes, "open transactions also hide records in "+quantity.Count(blocked-maxBlockedNotes, "other partition"))
	}
	return notes
}

func (s Span) describeBlock(ctx context.Context, t stream.Transport) string {
	if end, err := browse.FindEnd(ctx, t, s.Bounds.Partition); err == nil && end.Blocked() && end.LastStableOffset == s.Bounds.End {
		return end.Explain(time.Now())
	}
	return fmt.Sprintf("%v had an open transaction when the query started, which hid offsets %d to %d", s.Bounds.Partition, s.Bounds.End, s.HighWatermark-1)
}

// Locate finds the offsets that can hold a match, in each of the partitions.
func (m *Matcher) Locate(ctx context.Context, t stream.Transport, partitions []stream.Partition) ([]Span, error) {
	parallelism := browse.Parallelism
	if m.Where != nil && (m.From.Kind == "last" || m.Until.Kind == "last") {
		parallelism = 1 // resolve calls Where, which need not be safe for concurrent use
	}
	spans := make([]Span, len(partitions))
	return spans, schedule.Each(len(spans), parallelism, func(i int) (err error) {
		spans[i], err = m.locate(ctx, t, partitions[i])
		return err
	})
}

func (m *Matcher) locate(ctx context.Context, t stream.Transport, p stream.Partition) (s Span, err error) {
	end, err := browse.FindEndOffsets(ctx, t, p)
	if err != nil {
		return s, err
	}
	s = Span{Bounds: browse.Range{Partition: p, End: end.LastStableOffset}, HighWatermark: end.HighWatermark, Stop: math.MaxInt64}
	if s.Bounds.Start, err = t.Offset(ctx, p, stream.Earliest, time.Time{}); err != nil {
		return s, fmt.Errorf("looking up the offsets of partition %v: %w", p, err)
	}
	if s.Start, err = m.resolve(ctx, t, m.From, s.Bounds); err != nil {
		return s, err
	}
	switch {
	case m.Until.Kind == "time" && m.MaxLateness > 0:
		stop, err := t.Offset(ctx, p, stream.AtTime, m.Until.At.Add(m.MaxLateness))
		if stop < s.Bounds.End { // otherwise no readable record is that late yet
			s.Stop = stop
		}
		return s, err
	case m.Until.Kind == "time" || m.Until.Kind == "":
		return s, nil
	}
	s.Stop, err = m.resolve(ctx, t, m.Until, s.Bounds)
	return s, err
}

// StartAtCommits moves spans to a group's committed offsets, without joining it. A partition without a commit keeps its
// start. It reports whether the group has committed in any of the spans' topics.
func StartAtCommits(ctx context.Context, t stream.Transport, group string, spans []Span) (found bool, err error) {
	committed, err := t.Committed(ctx, group)
	if err != nil {
		return false, err
	}
	topics := map[string]bool{}
	for i, s := range spans {
		topics[s.Bounds.Partition.Topic] = true
		if offset, ok := committed[s.Bounds.Partition]; ok {
			spans[i].Start = offset
		}
	}
	for p := range committed {
		found = found || topics[p.Topic]
	}
	return found, nil
}

// resolve converts a position to an offset. "The last N records" counts those that pass the filters.
func (m *Matcher) resolve(ctx context.Context, t stream.Transport, p quantity.Position, bounds browse.Range) (int64, error) {
	if p.Kind != "last" || !m.HasFilter() {
		return Resolve(ctx, t, p, bounds)
	}
	var matchErr error
	last, err := bounds.Last(ctx, t, p.Offset, func(stored record.Record) (ok bool) {
		if matchErr == nil {
			r := NewRecord(bounds.Partition, stored)
			r.Reread = true
			ok, matchErr = m.Match(ctx, &r)
		}
		return ok || matchErr != nil // after an error, accept records to end the search
	})
	if matchErr != nil {
		return 0, matchErr
	}
	return last.Start, err
}

// Resolve converts a position, such as "earliest" or a time, to an offset in one partition.
func Resolve(ctx context.Context, t stream.Transport, p quantity.Position, bounds browse.Range) (int64, error) {
	switch p.Kind {
	case "", "earliest":
		return bounds.Start, nil
	case "latest":
		return bounds.End, nil
	case "time":
		return t.Offset(ctx, bounds.Partition, stream.AtTime, p.At)
	case "last":
		last, err := bounds.Last(ctx, t, p.Offset, nil)
		return last.Start, err
	}
	return p.Offset, nil
}
