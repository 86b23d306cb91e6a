package kafkaclient

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/fault"
	"logbook/engine/stream"
)

// entersEpoch reports whether f has records of a later leader than those before q.Offset.
func entersEpoch(q stream.Fetch, f stream.Fetched) bool {
	return q.OffsetEpoch != nil && f.LeaderEpoch > *q.OffsetEpoch
}

// checkTruncation fails a fetch whose reader has passed offsets that the log has reused since, as
// after an unclean election. It makes a request only for the first records of each new leader.
func (t *transport) checkTruncation(ctx context.Context, q stream.Fetch, l leader, f stream.Fetched) error {
	if !entersEpoch(q, f) {
		return nil
	}

	rp := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	rp.Partition, rp.LeaderEpoch = int32(q.Partition.ID), *q.OffsetEpoch
	rt := kmsg.NewOffsetForLeaderEpochRequestTopic()
	rt.Topic, rt.Partitions = q.Partition.Topic, append(rt.Partitions, rp)
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID, req.Topics = -1, append(req.Topics, rt)
	r, err := req.RequestWith(ctx, t.c.Broker(int(l.broker)))
	if err != nil {
		return convertError(err)
	}

	for _, rt := range r.Topics {
		for _, rp := range rt.Partitions {
			if rp.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
				return nil // before release 2.3, Kafka answers only brokers
			}
			if err := kerr.ErrorForCode(rp.ErrorCode); err != nil {
				return convertError(err)
			}
			if rp.EndOffset >= 0 && max(rp.EndOffset, f.LogStartOffset) < q.Offset {
				return fault.Truncated(q.Partition, q.Offset, f.LogStartOffset, rp.EndOffset)
			}
		}
	}
	return nil
}
