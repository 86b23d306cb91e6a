// Package browse reads ranges of records and consumer group lag through any stream.Transport. It is shared by the
// logbook command and package workbench.
package browse

import (
	"context"
	"fmt"
	"time"

	"logbook/engine/internal/clients/fetcher"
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

// NewReader returns a reader of a partition, given the Fetch method of a transport or a fetch session.
// A record that the caller keeps retains its whole response, unless it is cloned.
func NewReader(fetch func(context.Context, stream.Fetch) (stream.Fetched, error), p stream.Partition) *fetcher.Reader {
	return &fetcher.Reader{Partition: p, SharedBuffers: true, Fetch: func(ctx context.Context, q fetcher.Request) (fetcher.Response, error) {
		f, err := fetch(ctx, stream.Fetch(q))
		return fetcher.Response(f), err
	}}
}

// Last narrows the range to the last n records that pass the filter; a nil filter accepts every record. It has to read
// the log, because transaction markers, aborted records and compaction leave offsets without a record.
func (r Range) Last(ctx context.Context, t stream.Transport, n int64, match func(record.Record) bool) (Range, error) {
	if n >= r.End-r.Start {
		return r, nil
	}

	const maxWindow = 1 << 20 // the most offsets scanned in one pass, which limits memory use
	reader := NewReader(t.Fetch, r.Partition)
	reader.SkipDeleted = func(_, _ int64) bool { return true }
	window := Range{Start: r.End}
	for size := min(n, maxWindow); n > 0 && window.Start > r.Start; size = min(4*size, maxWindow) {
		window.Start, window.End = max(r.Start, window.Start-size), window.Start
		var offsets []int64
		for f, err := range reader.Range(ctx, window.Start, window.End) {
			if err != nil {
				return r, fmt.Errorf("fetching from partition %v: %w", r.Partition, err)
			}
			for _, rec := range f.Records {
				if match == nil || match(rec) {
					offsets = append(offsets, rec.Offset)
				}
			}
		}
		if n -= int64(len(offsets)); n <= 0 {
			window.Start = offsets[-n]
		}
	}
	r.Start = window.Start
	return r, nil
}
