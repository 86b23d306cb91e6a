package quorum_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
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
		assert.Regexp(t, "without a leader.*move its data directory aside", b.machine.Problem())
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
		_, answer := m.(controller.Recalled)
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
				_, query := m.(controller.Recall)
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

			var query controller.Recall
			w.drop = func(_ replica.BrokerID, m controller.Message) bool {
				q, isQuery := m.(controller.Recall)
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

// Before release 1.5.2, a reply did not say which run had asked.
func TestRollbackIsDetectedByAnOlderPeer(t *testing.T) {
	w := startCluster(t, 3)
	b := w.all[3]
	old := slices.Clone(b.disk)
	require.NoError(t, w.createTopic("flights"))
	w.runFor(session)
	w.killAndAwaitFenced(3)

	var reply controller.Recalled
	w.drop = func(to replica.BrokerID, m controller.Message) bool {
		if r, ok := m.(controller.Recalled); ok && r.Last > reply.Last {
			reply = r
		}
		return to == 3
	}
	b.disk = old
	w.start(3)
	w.runFor(session / 2)
	require.Empty(t, b.machine.Problem())

	reply.Life = 0
	b.machine.Step(w.now, w.active().id, reply)
	assert.Contains(t, b.machine.Problem(), "old copy")
}
