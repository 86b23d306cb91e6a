package kafkaclient

import (
	"context"

	"logbook/engine/failure"
	"logbook/engine/stream"
)

// maxTimestamp asks ListOffsets for the record with the highest timestamp (KIP-734).
const maxTimestamp = -3

// isTrailingGap reports whether compaction has removed every batch from q.Offset to end, the last stable offset. Kafka
// answers a fetch in such a gap with no batches, just as it does when tiered storage is slow. So this requires a
// compacted topic, and that two other requests find no record there either.
func (t *transport) isTrailingGap(ctx context.Context, q stream.Fetch, end int64) bool {
	config, err := describeConfig(ctx, t.c, q.Partition.Topic)
	if !config.Effective.Compacts() && !hasCode(err, failure.Unauthorized) { // a consumer need not be allowed to read settings
		return false
	}
	last, err := t.requestFetch(ctx, stream.Fetch{Partition: q.Partition, Offset: end - 1, MaxBytes: 1})
	if err != nil || !last.emptyBelowEnd {
		return false
	}
	newest, err := t.listOffset(ctx, q.Partition, maxTimestamp, 1)
	if hasCode(err, failure.BadRequest) { // the broker predates this lookup
		return true
	}
	return err == nil && (newest < q.Offset || newest >= end)
}
