// Package placement lets a transport that splits an append tell a stream.Producer each record's
// offset. The offsets travel in the context, so that they pass a wrapper around the transport.
package placement

import (
	"context"
	"sync"

	"logbook/engine/topic"
)

// Reports holds the offsets of the appends that were made with one context.
type Reports struct{ offsets sync.Map }

type reportsKey struct{}

// appendKey identifies an append, because a wrapper may make others with the same context.
type appendKey struct {
	partition topic.Partition
	first     int64
	records   int
}

// Collect returns a context under which Report adds to the returned Reports.
func Collect(ctx context.Context) (context.Context, *Reports) {
	r := new(Reports)
	return context.WithValue(ctx, reportsKey{}, r), r
}

// Report notes the offsets of an append's stored records, if ctx derives from Collect.
func Report(ctx context.Context, p topic.Partition, offsets []int64) {
	if r, ok := ctx.Value(reportsKey{}).(*Reports); ok && len(offsets) > 1 {
		r.offsets.Store(appendKey{p, offsets[0], len(offsets)}, offsets)
	}
}

// Offsets returns what was reported for the n stored records that start at first, or nil.
func (r *Reports) Offsets(p topic.Partition, first int64, n int) []int64 {
	reported, _ := r.offsets.Load(appendKey{p, first, n})
	offsets, _ := reported.([]int64)
	return offsets
}
