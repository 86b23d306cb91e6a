// Package browse reads ranges of records and consumer group lag through any stream.Transport. It is shared by the
// logbook command and package workbench.
package browse

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Range is the offsets [Start, End) of a partition.
type Range struct {
	Partition  stream.Partition
	Start, End int64
}

// Bounds returns a partition's readable range, from the log start offset to the last stable offset.
func Bounds(ctx context.Context, t stream.Transport, p stream.Partition) (r Range, err error) {
	r.Partition = p
	if r.Start, err = t.Offset(ctx, p, stream.Earliest, time.Time{}); err == nil {
		r.End, err = t.Offset(ctx, p, stream.Latest, time.Time{})
	}
	if err != nil {
		return r, fmt.Errorf("looking up the offsets of partition %v: %w", p, err)
	}
	return r, nil
}

// Records iterates over the committed records in the range. It stops at an open transaction, and skips records that
// retention deletes meanwhile.
func (r Range) Records(ctx context.Context, t stream.Transport) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		for offset := r.Start; offset < r.End; {
			f, err := t.Fetch(ctx, stream.Fetch{Partition: r.Partition, Offset: offset})
			if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange && offset < e.LogStartOffset {
				offset = e.LogStartOffset
				continue
			}
			if err != nil {
				yield(record.Record{}, fmt.Errorf("fetching from partition %v: %w", r.Partition, err))
				return
			}
			for _, rec := range f.Records {
				if rec.Offset >= r.End || !yield(rec, nil) {
					return
				}
			}
			if f.NextOffset <= offset {
				return
			}
			offset = f.NextOffset
		}
	}
}

// Last narrows the range to the last n records that pass the filter; a nil filter accepts every record. It has to read
// the log, because transaction markers, aborted records and compaction leave offsets without a record.
func (r Range) Last(ctx context.Context, t stream.Transport, n int64, match func(record.Record) bool) (Range, error) {
	const maxWindow = 1 << 20 // the most offsets scanned in one pass, which limits memory use
	window := Range{Partition: r.Partition, Start: r.End}
	for size := min(n, maxWindow); n > 0 && window.Start > r.Start; size = min(4*size, maxWindow) {
		window.Start, window.End = max(r.Start, window.Start-size), window.Start
		var offsets []int64
		for rec, err := range window.Records(ctx, t) {
			if err != nil {
				return r, err
			}
			if match == nil || match(rec) {
				offsets = append(offsets, rec.Offset)
			}
		}
		if n -= int64(len(offsets)); n <= 0 {
			window.Start = offsets[-n]
		}
	}
	r.Start = window.Start
	return r, nil
}
