package quorum_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

func TestStaleProposalDoesNotAddReplicaThatLostRecords(t *testing.T) {
	for name, lose := range map[string]func(*testCluster){
		"corrupt and replaced": func(w *testCluster) { w.unusable[2] = []controller.Partition{flights} },
		"power failure": func(w *testCluster) {
			w.setFlights("flush.messages", "1000")
			w.killAndAwaitFenced(2)
			w.startAndAwaitUnfenced(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newMinISRCluster(t)
			w.logs = map[replica.BrokerID]controller.ReportReply{1: {LogEndOffset: 89}, 2: {LogEndOffset: 14}}
			lose(w)
			w.runFor(2 * session)
			require.Empty(t, w.unusable[2])
			w.expandISR(flights)
			w.runFor(session)
			assert.Equal(t, []replica.BrokerID{1, 3}, w.assignment(flights).ISR)

			w.logs[2] = w.logs[1]
			w.runFor(session)
			w.runUntil("it rejoins once it has the records", func() bool { return w.expandISR(flights) })
		})
	}
}

func TestFollowerRejoinsCorruptLeader(t *testing.T) {
	w := newMinISRCluster(t)
	w.logs = map[replica.BrokerID]controller.ReportReply{
		1: {LogEndOffset: 89, Err: "corrupt"},
		2: {LogEndOffset: 89},
	}
	w.setFlights("flush.messages", "1000")
	w.killAndAwaitFenced(2)
	w.startAndAwaitUnfenced(2)
	w.runFor(2 * session)

	w.expandISR(flights)
	w.runFor(session)
	assert.Contains(t, w.assignment(flights).ISR, replica.BrokerID(2))
}
