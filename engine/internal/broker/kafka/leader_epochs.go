package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/service"
)

// checkEpoch compares the client's leader epoch with the leader's and returns 0 or an error code. Epoch -1 skips the check.
func checkEpoch(clientEpoch, leader int32) int16 {
	switch {
	case clientEpoch >= 0 && clientEpoch < leader:
		return kerr.FencedLeaderEpoch.Code
	case clientEpoch > leader:
		return kerr.UnknownLeaderEpoch.Code
	}
	return 0
}

// handleOffsetForLeaderEpoch serves OffsetForLeaderEpoch, which consumers use to detect log truncation (KIP-320).
func (c *conn) handleOffsetForLeaderEpoch(q *kmsg.OffsetForLeaderEpochRequest) *kmsg.OffsetForLeaderEpochResponse {
	r := q.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	for _, t := range q.Topics {
		rt := kmsg.NewOffsetForLeaderEpochResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			rp.Partition, rp.LeaderEpoch, rp.EndOffset = p.Partition, -1, -1
			if rp.ErrorCode = c.authorizeTopic(metadata.Describe, t.Topic); rp.ErrorCode == 0 {
				c.fillEpochEnd(service.Partition{Topic: storedName(t.Topic), ID: int(p.Partition)}, p.LeaderEpoch, p.CurrentLeaderEpoch, &rp)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// fillEpochEnd looks up the end offset of a leader epoch and stores it in the response. It first checks clientEpoch
// against the current leader epoch.
func (c *conn) fillEpochEnd(p service.Partition, epoch, clientEpoch int32, rp *kmsg.OffsetForLeaderEpochResponseTopicPartition) {
	state, err := c.f.svc.PartitionState(p)
	if err != nil {
		rp.ErrorCode = errorCode(err)
		return
	}
	if rp.ErrorCode = checkEpoch(clientEpoch, state.LeaderEpoch); rp.ErrorCode != 0 {
		return
	}
	if epoch < 0 {
		return // the request specifies no epoch, so there is no end offset to look up
	}
	rp.LeaderEpoch, rp.EndOffset, err = c.f.svc.EpochEnd(p, epoch)
	switch {
	case err != nil:
		rp.ErrorCode = errorCode(err)
	case epoch > state.LeaderEpoch:
		rp.LeaderEpoch, rp.EndOffset = -1, -1
	case rp.LeaderEpoch < 0: // the log has no records left from the requested epoch, so report the log start offset as its end
		rp.LeaderEpoch, rp.EndOffset = epoch, state.LogStartOffset
	}
}
