package quorum_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
)

// Two broker heartbeats can have the same sequence number, after a restart or if the network duplicates one. The
// controller must acknowledge each of them separately, with the right broker epoch.
func TestRepeatedHeartbeatIsConfirmedSeparately(t *testing.T) {
	w := startCluster(t, 3)
	w.runFor(session)
	active := w.active()
	sender := w.all[active.id%3+1]
	var heartbeat controller.BrokerHeartbeat
	for _, m := range sender.sent {
		if h, ok := m.(controller.BrokerHeartbeat); ok {
			heartbeat = h
		}
	}
	require.NotZero(t, heartbeat.BrokerEpoch)
	w.runUntil("no message is in flight", func() bool { return len(w.queue) == 0 })

	var acks []controller.BrokerHeartbeatAck
	active.sent = nil
	for range 2 {
		w.perform(active, active.machine.Step(w.now, sender.id, heartbeat))
	}
	w.runUntil("no message is in flight", func() bool { return len(w.queue) == 0 })
	for _, m := range active.sent {
		if ack, ok := m.(controller.BrokerHeartbeatAck); ok {
			acks = append(acks, ack)
		}
	}
	want := controller.BrokerHeartbeatAck{
		Seq: heartbeat.Seq, BrokerEpoch: heartbeat.BrokerEpoch, Committed: active.machine.Quorum().Committed,
	}
	assert.Equal(t, []controller.BrokerHeartbeatAck{want, want}, acks)
}
