package browse

import (
	"context"
	"slices"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// blockedTimeout limits all lookups of Blocked together.
const blockedTimeout = 10 * time.Second

// Blocked returns the partitions in which an open transaction holds a group back, in the order given. It omits
// partitions whose end is unavailable, and those that the group has read beyond the last stable offset, as
// read_uncommitted consumers do.
func Blocked(ctx context.Context, t stream.Transport, committed []stream.GroupOffset) []End {
	ctx, cancel := context.WithTimeout(ctx, blockedTimeout)
	defer cancel()
	ends := make([]End, len(committed))
	_ = schedule.Each(len(ends), Parallelism, func(i int) error {
		if o := committed[i]; o.Lag > 0 {
			end, err := FindEnd(ctx, t, o.Partition)
			if err == nil && o.Offset <= end.LastStableOffset {
				ends[i] = end
			}
		}
		return nil
	})
	return slices.DeleteFunc(ends, func(e End) bool { return !e.Blocked() })
}

// BlockedPartition is the JSON form of an End in which an open transaction holds a group back.
type BlockedPartition struct {
	Topic            string                `json:"topic"`
	Partition        int                   `json:"partition"`
	LastStableOffset int64                 `json:"last_stable_offset" doc:"where read_committed consumers stop"`
	HighWatermark    int64                 `json:"high_watermark"`
	Transaction      *wire.OpenTransaction `json:"transaction,omitempty" doc:"absent if the broker does not tell the caller"`
	Message          string                `json:"message" doc:"the same as a sentence"`
}

// GroupBlocked is like Blocked, for a group's description in Logbook's protocol.
func GroupBlocked(ctx context.Context, t stream.Transport, g wire.DescribeGroupReply) []End {
	var committed []stream.GroupOffset
	for _, o := range slices.Concat(g.Offsets, g.Uncommitted) {
		committed = append(committed, stream.GroupOffset{Partition: stream.Partition{Topic: o.Topic, ID: o.Partition}, Offset: o.Offset, Lag: o.Lag})
	}
	slices.SortFunc(committed, func(a, b stream.GroupOffset) int { return a.Partition.Compare(b.Partition) })
	return Blocked(ctx, t, committed)
}

// Report returns the JSON form of a blocked partition.
func (e End) Report(now time.Time) BlockedPartition {
	b := BlockedPartition{
		Topic: e.Partition.Topic, Partition: e.Partition.ID, LastStableOffset: e.LastStableOffset, HighWatermark: e.HighWatermark, Message: e.Explain(now),
	}
	if t := e.Transaction; t != nil {
		b.Transaction = &wire.OpenTransaction{ProducerID: t.ProducerID, TransactionalID: t.TransactionalID}
		if !t.Started.IsZero() {
			b.Transaction.StartedMS = t.Started.UnixMilli()
		}
	}
	return b
}
