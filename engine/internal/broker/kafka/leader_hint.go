package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/replica"
	"logbook/engine/service"
)

// A NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH response includes the current leader, its epoch and its address
// (KIP-951), so that the client can retry without a Metadata request.

// The first response versions that carry leader hints.
const (
	produceHintVersion = 10
	fetchHintVersion   = 16
)

// leaderHint returns the partition's current leader, to include in an error response (KIP-951). It reports false if
// there is no leader, or if the error is neither NOT_LEADER_OR_FOLLOWER nor FENCED_LEADER_EPOCH.
func (c *conn) leaderHint(code int16, p service.Partition) (id service.BrokerID, epoch int32, ok bool) {
	if code != kerr.NotLeaderForPartition.Code && code != kerr.FencedLeaderEpoch.Code {
		return 0, 0, false
	}
	a, ok := c.f.svc.Image().Assignment(p)
	return a.Leader, a.LeaderEpoch, ok && a.Leader != replica.None
}

// addProduceHints adds leader hints to a Produce response.
func (c *conn) addProduceHints(version int16, r *kmsg.ProduceResponse) {
	if version < produceHintVersion {
		return
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		for k := range t.Partitions {
			p := &t.Partitions[k]
			id, epoch, ok := c.leaderHint(p.ErrorCode, service.Partition{Topic: t.Topic, ID: int(p.Partition)})
			if !ok {
				continue
			}
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = int32(id), epoch
			if slices.ContainsFunc(r.Brokers, func(b kmsg.ProduceResponseBroker) bool { return b.NodeID == int32(id) }) {
				continue
			}
			if host, port, ok := c.endpoint(id); ok {
				b := kmsg.NewProduceResponseBroker()
				b.NodeID, b.Host, b.Port, b.Rack = int32(id), host, port, c.rackOf(id)
				r.Brokers = append(r.Brokers, b)
			}
		}
	}
}

// addFetchHint adds the leader hint for one partition to a Fetch response.
func (c *conn) addFetchHint(version int16, r *kmsg.FetchResponse, p service.Partition, rp *kmsg.FetchResponseTopicPartition) {
	id, epoch, ok := c.leaderHint(rp.ErrorCode, p)
	if version < fetchHintVersion || !ok {
		return
	}
	rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = int32(id), epoch
	if slices.ContainsFunc(r.Brokers, func(b kmsg.FetchResponseBroker) bool { return b.NodeID == int32(id) }) {
		return
	}
	if host, port, ok := c.endpoint(id); ok {
		b := kmsg.NewFetchResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = int32(id), host, port, c.rackOf(id)
		r.Brokers = append(r.Brokers, b)
	}
}

// rackOf returns the broker's rack, or nil if it has none.
func (c *conn) rackOf(id service.BrokerID) *string {
	if b, ok := c.f.svc.Image().Broker(id); ok && b.Rack != "" {
		return &b.Rack
	}
	return nil
}
