package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
)

// startOpenTransaction starts three brokers and opens a transaction on the topic "flights". Broker 1 is the
// transaction coordinator and holds the topic's only replica, so it can write markers even when a test blocks
// replication of the commit decision in __groups.
func startOpenTransaction(t *testing.T) (*brokers, service.Producer) {
	b := start(t, 3, func(c *service.Config) {
		c.LagTimeout, c.UnreachableTimeout = time.Hour, time.Hour // keep unreachable followers in the ISR
		c.WriteTimeout = time.Second
	})
	b.createTopic("flights", 1, 1)
	b.awaitCoordinator()
	require.EqualValues(t, 1, b.leader(1, flights))
	require.EqualValues(t, 1, b.leader(1, groupsPartition))
	p, err := b.beginProducer("p")
	require.NoError(t, err)
	require.NoError(t, b.produceInTransaction(p, flights, 0))
	return b, p
}

func (b *brokers) commitTransaction(p service.Producer) error {
	return b.awaitErr("a commit", func(done func(error)) { b.all[1].EndTransaction("p", p, true, done) })
}

func TestTransactionCommitWaitsForReplication(t *testing.T) {
	b, p := startOpenTransaction(t)
	b.mute = true
	require.Error(t, b.commitTransaction(p), "acknowledged a commit that only the coordinator has")

	b.mute = false
	b.runUntil("the retry succeeds", func() bool { return b.commitTransaction(p) == nil })
}

// A restarted coordinator must not write markers for an unreplicated commit, because the next coordinator might abort
// the transaction.
func TestRestartedCoordinatorCompletesOnlyReplicatedCommits(t *testing.T) {
	b, p := startOpenTransaction(t)
	isOpen := func() bool {
		open, err := b.all[1].OpenTransactions(flights)
		require.NoError(t, err)
		return len(open) > 0
	}
	b.mute = true
	b.all[1].EndTransaction("p", p, true, func(error) {})
	b.runUntil("the commit is in the coordinator's log", func() bool { return len(b.queue) == 0 })
	b.restartCoordinator()
	assert.Error(t, b.commitTransaction(p))
	require.True(t, isOpen(), "wrote a marker for a commit that only the coordinator has")

	b.mute = false
	b.runUntil("the retry succeeds", func() bool { return b.commitTransaction(p) == nil })
	b.runUntil("the marker is written", func() bool { return !isOpen() })
}
