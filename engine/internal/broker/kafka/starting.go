package kafka

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
)

// A broker that has just started can lack brokers, partitions, users and ACLs, and clients would
// believe its answers. So it holds their requests until it has caught up with the cluster metadata.

const (
	// metadataWaitTimeout limits how long a request is held.
	metadataWaitTimeout = 2 * time.Second
	// startupGrace is how long after its start a broker resets no connection. The rest of the cluster
	// may be starting too, and several clients give up when every broker has reset them. It is shorter
	// than their request timeouts.
	startupGrace = 25 * time.Second
)

// errStarting resets a connection, which makes the client try another broker.
var errStarting = errors.New("kafka: the broker has not caught up with the cluster metadata yet")

// admitWhileStarting holds a request for a while, and returns errStarting if the broker then still
// cannot answer it.
func (c *conn) admitWhileStarting(key kmsg.Key) error {
	// ApiVersions needs no metadata, and kafka-python gives it only a second.
	if key == kmsg.ApiVersions || c.f.svc.CaughtUp() {
		return nil
	}

	// An error is safer than a reset, which franz-go can take for missing SASL. But outdated ACLs
	// could give an error that no client retries.
	if failsRetriably(key) && !c.f.svc.Access().EnforcesACLs() {
		c.awaitMetadata(metadataWaitTimeout - time.Since(c.f.started))
		return nil
	}

	c.awaitMetadata(max(metadataWaitTimeout, startupGrace-time.Since(c.f.started)))
	if !c.f.svc.CaughtUp() {
		return errStarting
	}
	return nil
}

// failsRetriably reports whether a request needs a leader or a coordinator, which a starting broker
// refuses to be with an error that clients retry, or reports on that broker's own state.
func failsRetriably(key kmsg.Key) bool {
	switch key {
	case kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch,
		kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup,
		kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.ShareAcknowledge,
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.TxnOffsetCommit,
		kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
		kmsg.DescribeQuorum:
		return true
	}
	return false
}

// awaitMetadata waits until the broker has caught up with the cluster metadata, or for the timeout.
func (c *conn) awaitMetadata(timeout time.Duration) {
	if timeout <= 0 {
		return
	}

	ctx, cancel := stall.WithTimeout(c.f.drain, timeout)
	defer cancel()
	for !c.f.svc.CaughtUp() {
		if schedule.Sleep(ctx, 5*time.Millisecond) != nil {
			return
		}
	}
}
