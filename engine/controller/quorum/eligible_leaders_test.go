package quorum_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/controller/quorum"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// newMinISRCluster returns a cluster with one partition on three brokers, min.insync.replicas=2, and two dedicated controllers.
func newMinISRCluster(t *testing.T) *testCluster {
	w := newTestCluster(t, 5)
	w.minISR = 2
	w.roles = map[replica.BrokerID]metadata.Role{4: metadata.DecidesOnly, 5: metadata.DecidesOnly}
	for _, id := range w.ids {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(w.ids...) })
	require.NoError(t, w.createOn("flights", 1, 3))
	return w
}

// killAndAwaitFenced kills a broker and waits until it is fenced.
func (w *testCluster) killAndAwaitFenced(id replica.BrokerID) {
	w.kill(id)
	w.runUntil("the broker is fenced", func() bool { return w.active() != nil && !w.usable(id) })
}

func (w *testCluster) startAndAwaitUnfenced(id replica.BrokerID) {
	w.start(id)
	w.runUntil("the broker is unfenced", func() bool { return w.usable(id) })
}

// A replica that leaves the ISR stays eligible to lead (KIP-966) only if the remaining ISR is below
// min.insync.replicas.
func TestEligibleLeaders(t *testing.T) {
	w := newMinISRCluster(t)
	w.killAndAwaitFenced(3)
	a := w.assignment(flights)
	assert.Equal(t, []replica.BrokerID{1, 2}, a.ISR)
	assert.Empty(t, a.Eligible, "the ISR still meets the minimum")
	w.killAndAwaitFenced(2)
	a = w.assignment(flights)
	assert.Equal(t, []replica.BrokerID{1}, a.ISR)
	assert.Equal(t, []replica.BrokerID{2}, a.Eligible)

	w.startAndAwaitUnfenced(3) // restart broker 3, so that a majority of the five voters remains when broker 1 is killed
	w.killAndAwaitFenced(1)
	a = w.assignment(flights)
	assert.Equal(t, replica.None, a.Leader, "broker 3 may lack acknowledged records")
	assert.Equal(t, []replica.BrokerID{1}, a.ISR)
	assert.Equal(t, []replica.BrokerID{2}, a.Eligible)
	w.runFor(2 * session)
	assert.Equal(t, replica.None, w.assignment(flights).Leader)

	w.startAndAwaitUnfenced(2)
	w.runUntil("it leads", func() bool { return w.assignment(flights).Leader == 2 })
	a = w.assignment(flights)
	assert.Equal(t, []replica.BrokerID{2}, a.ISR)
	assert.Equal(t, []replica.BrokerID{1}, a.Eligible, "broker 1 also has all committed records")
	w.killAndAwaitFenced(2)
	w.startAndAwaitUnfenced(1)
	w.runUntil("broker 1 leads", func() bool { return w.assignment(flights).Leader == 1 })
	assert.Equal(t, []replica.BrokerID{2}, w.assignment(flights).Eligible)
	w.startAndAwaitUnfenced(2)
	w.runUntil("all are in sync", func() bool { return w.expandISR(flights) })
	assert.Empty(t, w.assignment(flights).Eligible, "the ISR meets the minimum again")
	assert.Zero(t, w.active().machine.Quorum().UncleanElections, "each leader had all acknowledged records, and no alarm is due")
}

// An eligible leader replica (KIP-966) is not elected if its broker reports that the replica's log is corrupt.
func TestCorruptReplicaIsNotEligible(t *testing.T) {
	w := newMinISRCluster(t)
	w.killAndAwaitFenced(3)
	w.killAndAwaitFenced(2)
	w.unusable[2] = []controller.Partition{flights}
	w.rebuildFails = true
	w.startAndAwaitUnfenced(3)
	w.killAndAwaitFenced(1)
	w.startAndAwaitUnfenced(2)
	w.runUntil("broker 2 reports its replica as unusable", func() bool { return len(w.assignment(flights).Eligible) == 0 })
	w.runFor(2 * session)
	assert.Equal(t, replica.None, w.assignment(flights).Leader)
	w.startAndAwaitUnfenced(1)
	w.runUntil("broker 1 leads", func() bool { return w.assignment(flights).Leader == 1 })
}

// Lowering min.insync.replicas to the ISR size clears the eligible leader replicas (KIP-966), because the ISR can then
// commit records that those replicas lack.
func TestLowerMinISREndsEligibility(t *testing.T) {
	w := newMinISRCluster(t)
	w.killAndAwaitFenced(3)
	w.killAndAwaitFenced(2)
	require.Equal(t, []replica.BrokerID{2}, w.assignment(flights).Eligible)
	one := "1"
	require.NoError(t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
		return m.ChangeTopic(w.now, id, controller.TopicChange{Name: "flights", Settings: map[string]*string{"min.insync.replicas": &one}})
	}))
	assert.Empty(t, w.assignment(flights).Eligible)
	w.startAndAwaitUnfenced(3)
	w.killAndAwaitFenced(1)
	w.startAndAwaitUnfenced(2)
	w.runFor(2 * session)
	assert.Equal(t, replica.None, w.assignment(flights).Leader, "broker 1 may have accepted writes alone")
}

// If a topic acknowledges writes before fsync, a restarted replica is not eligible to lead, because a power failure
// may have truncated its log.
func TestRestartedUnsyncedReplicaIsNotEligible(t *testing.T) {
	w := newMinISRCluster(t)
	many := "100"
	require.NoError(t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
		return m.ChangeTopic(w.now, id, controller.TopicChange{Name: "flights", Settings: map[string]*string{"flush.messages": &many}})
	}))
	w.killAndAwaitFenced(3)
	w.killAndAwaitFenced(2)
	require.Equal(t, []replica.BrokerID{2}, w.assignment(flights).Eligible, "broker 2 has not restarted yet")
	w.startAndAwaitUnfenced(3)
	w.killAndAwaitFenced(1)
	w.startAndAwaitUnfenced(2)
	w.runFor(2 * session)
	assert.Equal(t, replica.None, w.assignment(flights).Leader)
	w.startAndAwaitUnfenced(1)
	w.runUntil("broker 1 leads", func() bool { return w.assignment(flights).Leader == 1 })
}

// If a topic has ever acknowledged writes before fsync (flush.messages), a restarted replica may have lost some of
// them. That replica is not eligible to lead, even after the setting is removed.
func TestRestartedReplicaIsNotEligibleAfterDeferredFsyncEnds(t *testing.T) {
	w := newMinISRCluster(t)
	changeSetting := func(name string, value *string) {
		require.NoError(t, w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect {
			return m.ChangeTopic(w.now, id, controller.TopicChange{Name: "flights", Settings: map[string]*string{name: value}})
		}))
	}
	value := "100000"
	changeSetting("flush.messages", &value)
	w.killAndAwaitFenced(3)
	w.killAndAwaitFenced(2)
	changeSetting("flush.messages", nil)
	changeSetting("retention.ms", &value)
	w.startAndAwaitUnfenced(3)
	w.killAndAwaitFenced(1)
	w.startAndAwaitUnfenced(2)
	w.runFor(2 * session)
	assert.Equal(t, replica.None, w.assignment(flights).Leader)
	w.startAndAwaitUnfenced(1)
	w.runUntil("broker 1 leads", func() bool { return w.assignment(flights).Leader == 1 })

	image := w.active().machine.Image()
	restored, err := new(metadata.Image).Apply(image.Records()...)
	require.NoError(t, err)
	assert.True(t, restored.Topic("flights").EverDeferredFsync(), "after restoring a snapshot")
}
