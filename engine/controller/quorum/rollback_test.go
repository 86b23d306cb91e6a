package quorum_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// A broker restored from an old disk image detects the rollback, stops voting and leading, and logs the remedy.
func TestRollbackIsDetected(t *testing.T) {
	for _, id := range []replica.BrokerID{1, 2, 3} { // try every broker, so that the active controller is covered too
		w := startCluster(t, 3)
		old := slices.Clone(w.all[id].disk)
		require.NoError(t, w.createTopic("flights"))
		w.runUntil("the broker has applied the topic", func() bool { return w.all[id].assigned[flights].Leader == 1 })
		w.kill(id)
		w.all[id].disk = old
		w.start(id)
		b := w.all[id]
		w.runUntil("the rollback is detected", func() bool { return b.machine.Problem() != "" })
		assert.Contains(t, b.machine.Problem(), "its disk is an old copy")
		assert.Regexp(t, `keep its data directory.*"Old copy of a disk"`, b.machine.Problem())
		w.runUntil("the broker is fenced, and others lead", func() bool {
			a := w.assignment(flights)
			return w.active() != nil && w.active().id != id && !w.usable(id) && a.Leader != id && a.Leader != replica.None
		})
		assert.False(t, w.now.Before(b.lease))
		other := id%3 + 1
		w.kill(other)
		w.runFor(4 * session)
		assert.Nil(t, w.active(), "it gives no vote to anybody")
		w.start(other)
		w.kill(id)
		w.all[id].disk = nil
		w.start(id)
		w.runUntil("with an empty disk it joins", func() bool { return w.usable(1, 2, 3) })
		assert.Empty(t, w.all[id].machine.Problem())
	}
}

// A restarted member votes only after all peers have confirmed that it has lost no Raft state, or after a session
// timeout.
func TestVoteWaitsForRollbackCheck(t *testing.T) {
	w := startCluster(t, 3)
	w.kill(1)
	w.kill(2)
	w.drop = func(_ replica.BrokerID, m controller.Message) bool {
		_, answer := m.(controller.AckedIndexResponse)
		return answer
	}
	w.start(2)
	began := w.now
	w.runUntil("a controller is elected all the same", func() bool { return w.active() != nil })
	assert.GreaterOrEqual(t, w.now.Sub(began), session, "the check must time out first")

	w = startCluster(t, 3)
	w.kill(1)
	w.runUntil("another controller is active", func() bool { return w.active() != nil })
	w.kill(2)
	w.kill(3)
	w.start(1)
	w.start(2)
	w.start(3)
	began = w.now
	w.runUntil("a controller is elected", func() bool { return w.active() != nil })
	assert.Less(t, w.now.Sub(began), session, "there is no delay if all peers respond")
}

// A query that a broker sent before its last restart arrives late. Its disk is intact.
func TestDelayedRollbackQuery(t *testing.T) {
	for _, id := range []replica.BrokerID{1, 2, 3} {
		t.Run(fmt.Sprint(id), func(t *testing.T) {
			w := startCluster(t, 3)
			w.killAndAwaitFenced(id)

			var delayed []controller.Effect
			w.drop = func(to replica.BrokerID, m controller.Message) bool {
				_, query := m.(controller.AckedIndexRequest)
				if query {
					delayed = append(delayed, controller.Send{To: to, Message: m})
				}
				return query
			}
			w.start(id)
			w.kill(id)
			earlier := slices.Clone(delayed)
			require.NotEmpty(t, earlier)

			w.runFor(session)
			w.start(id)
			w.runUntil("the broker is back", func() bool { return w.usable(id) })
			w.drop = nil
			w.perform(w.all[id], earlier)
			w.runFor(session)
			assert.Empty(t, w.all[id].machine.Problem())
		})
	}
}

// An old disk is detected even if the clock was restored with it.
func TestRollbackWithOldClock(t *testing.T) {
	for _, id := range []replica.BrokerID{1, 2, 3} {
		t.Run(fmt.Sprint(id), func(t *testing.T) {
			w := startCluster(t, 3)
			w.killAndAwaitFenced(id)
			old := slices.Clone(w.all[id].disk)
			then := w.now
			w.runFor(session)
			w.startAndAwaitUnfenced(id)
			require.NoError(t, w.createTopic("flights"))
			w.runFor(session)
			w.kill(id)

			var query controller.AckedIndexRequest
			w.drop = func(_ replica.BrokerID, m controller.Message) bool {
				q, isQuery := m.(controller.AckedIndexRequest)
				if isQuery {
					query = q
				}
				return isQuery
			}

			b := w.all[id]
			b.disk = old
			now := w.now
			w.now = then
			w.start(id)
			w.now = now

			// Answer at once, since the harness has only one clock.
			peer := w.active()
			for _, e := range peer.machine.Step(now, id, query) {
				if s, ok := e.(controller.Send); ok && s.To == id {
					b.machine.Step(then, peer.id, s.Message)
				}
			}
			assert.Contains(t, b.machine.Problem(), "old copy")
		})
	}
}

// restartAll restarts every broker, so that none remembers what its peers have acknowledged.
func (w *testCluster) restartAll(whileDown func()) {
	for _, id := range w.ids {
		w.kill(id)
	}
	whileDown()
	for _, id := range w.ids {
		w.start(id)
	}
	w.runFor(6 * session)
}

func (w *testCluster) requireOldCopy(id replica.BrokerID) {
	w.t.Helper()
	b := w.all[id]
	require.Contains(w.t, b.machine.Problem(), "its disk is an old copy")
	assert.False(w.t, w.usable(id))
	for p, a := range b.assigned {
		assert.NotEqual(w.t, id, a.Leader, "it leads %s", p)
	}
}

func TestOldCopyAlarmSurvivesRestarts(t *testing.T) {
	for _, evidence := range []string{"the reply to its query", "the leader's heartbeat"} {
		t.Run(evidence, func(t *testing.T) {
			w := startCluster(t, 3)
			old := slices.Clone(w.all[3].disk)
			require.NoError(t, w.createTopic("flights"))
			w.runFor(session)
			w.kill(3)

			w.drop = func(to replica.BrokerID, m controller.Message) bool {
				_, reply := m.(controller.AckedIndexResponse)
				return to == 3 && reply != (evidence == "the reply to its query")
			}
			w.all[3].disk = old
			w.start(3)
			w.runFor(3 * session)
			w.requireOldCopy(3)

			w.drop = nil
			for range 2 {
				w.restartAll(func() {})
				w.requireOldCopy(3)
			}
		})
	}
}

// startWithOldCopy returns a cluster, and a copy of broker 3's disk from before its latest run.
func startWithOldCopy(t *testing.T, snapshotAfter int) (*testCluster, []record.Record) {
	w := newTestCluster(t, 3)
	w.snapshot = snapshotAfter
	w.restartAll(func() {})
	require.NoError(t, w.createTopic("flights"))

	w.killAndAwaitFenced(3)
	old := slices.Clone(w.all[3].disk)
	w.startAndAwaitUnfenced(3)
	for i := range 8 {
		require.NoError(t, w.createTopic(fmt.Sprint(i, "-later")))
	}
	return w, old
}

// The whole cluster is down while the disk is replaced, so only the metadata log has evidence.
func TestOldCopyIsFoundInTheMetadata(t *testing.T) {
	for _, snapshotAfter := range []int{4, 1000} {
		for _, startsAlone := range []int{0, 2} {
			t.Run(fmt.Sprint(snapshotAfter, " ", startsAlone), func(t *testing.T) {
				w, old := startWithOldCopy(t, snapshotAfter)
				w.restartAll(func() {
					w.all[3].disk = old
					for range startsAlone { // each stores a later broker epoch
						w.start(3)
						w.runFor(2 * session)
						w.kill(3)
					}
				})
				w.requireOldCopy(3)

				w.restartAll(func() { w.all[3].disk = nil })
				w.restartAll(func() {})
				assert.Empty(t, w.all[3].machine.Problem(), "an empty disk is a new member")
				assert.True(t, w.usable(1, 2, 3))
			})
		}
	}
}

func TestCurrentDiskIsAcceptedAfterAnOldCopy(t *testing.T) {
	w, old := startWithOldCopy(t, 1000)
	var current []record.Record
	w.restartAll(func() { current, w.all[3].disk = w.all[3].disk, old })
	w.requireOldCopy(3)

	w.restartAll(func() { w.all[3].disk = current })
	assert.Empty(t, w.all[3].machine.Problem())
	assert.True(t, w.usable(1, 2, 3))
}

// A run can register, and end before it has learned of that.
func TestShortRunsAreNoOldCopy(t *testing.T) {
	for _, snapshotAfter := range []int{2, 1000} {
		w := newTestCluster(t, 3)
		w.snapshot = snapshotAfter
		w.restartAll(func() {})

		for steps := range 150 {
			w.kill(3)
			w.start(3)
			for range steps {
				w.step()
			}
			require.Empty(t, w.all[3].machine.Problem())
		}
		w.runUntil("all brokers are unfenced", func() bool { return w.usable(1, 2, 3) })
	}
}

func TestAcceptedOldCopyRejoins(t *testing.T) {
	w, old := startWithOldCopy(t, 1000)
	w.restartAll(func() { w.all[3].disk = old })
	w.requireOldCopy(3)

	w.acceptOldCopy = true
	w.restartAll(func() {})
	assert.True(t, w.usable(1, 2, 3))

	w.acceptOldCopy = false
	w.restartAll(func() {})
	assert.Empty(t, w.all[3].machine.Problem(), "the consent is needed only once")
	assert.NotNil(t, w.all[3].machine.Image().Topic("7-later"))
}
