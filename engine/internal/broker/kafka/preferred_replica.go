package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/service"
)

// followerFetchVersion is the first Fetch version that supports fetching from a follower in the client's rack (KIP-392).
const followerFetchVersion = 11

// brokersInRack returns the live brokers in the client's rack, or nil if this broker is in that rack.
func (c *conn) brokersInRack(rack string) (out []service.BrokerID) {
	for _, b := range c.f.svc.Brokers() {
		if b.Rack != rack {
			continue
		}
		if b.ID == c.f.svc.ID() {
			return nil
		}
		if _, _, ok := c.endpoint(b.ID); ok && b.Alive {
			out = append(out, b.ID)
		}
	}
	return out
}

// setPreferredReplica redirects the client to an in-sync replica in its rack, and reports whether it did. Only the
// leader redirects, and only for an offset that is in range.
func (c *conn) setPreferredReplica(near []service.BrokerID, p service.Partition, offset int64, r *kmsg.FetchResponseTopicPartition) bool {
	if len(near) == 0 {
		return false
	}
	a, ok := c.f.svc.Image().Assignment(p)
	to := slices.IndexFunc(near, func(id service.BrokerID) bool { return slices.Contains(a.ISR, id) })
	if !ok || a.Leader != c.f.svc.ID() || to < 0 {
		return false
	}
	state, err := c.f.svc.PartitionState(p)
	if err != nil || offset < state.LogStartOffset || offset > state.HighWatermark {
		return false
	}
	r.HighWatermark, r.LastStableOffset, r.LogStartOffset = state.HighWatermark, state.LastStableOffset, state.LogStartOffset
	r.PreferredReadReplica = int32(near[to])
	return true
}
