package service_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/service"
)

// produceInTransaction adds a partition to the transaction and then writes one record to it, as a Produce request does
// under KIP-890. The transactional ID is always "p".
func (b *brokers) produceInTransaction(by transaction.Producer, p service.Partition, sequence int32, others ...service.Partition) error {
	s := b.all[b.leader(1, p)]
	if err := b.awaitErr("an enlistment", func(done func(error)) { s.Coordinator().EnlistPartition("p", by, p, slices.Values(others), done) }); err != nil {
		return err
	}
	encoding := record.Encoding{Timestamp: b.now, Transactional: true, Producer: &record.Producer{ID: by.ID, Epoch: by.Epoch, BaseSequence: sequence}}
	frames, err := record.V2.AppendFrames(nil, []record.Record{{Value: []byte("v")}}, encoding)
	require.NoError(b.t, err)
	batch, err := s.ParseBatch(p.Topic, frames)
	require.NoError(b.t, err)
	_, err = await(b, "a produce", func(done func(service.Produced, error)) {
		s.Produce(service.Produce{Topic: p.Topic, Partition: p.ID, Batch: batch}, done)
	})
	return err
}

func (b *brokers) commitAndBump(by transaction.Producer) (transaction.Producer, error) {
	return await(b, "a commit", func(done func(transaction.Producer, error)) {
		b.all[1].Coordinator().EndTransactionAndBump("p", by, true, done)
	})
}

func TestDelayedRequestsCannotAffectTheNextTransaction(t *testing.T) {
	b, _ := startCoordinator(t, 1)
	first, err := b.beginProducer("p")
	require.NoError(t, err)
	require.NoError(t, b.produceInTransaction(first, flights, 0))
	second, err := b.commitAndBump(first)
	require.NoError(t, err)

	b.restartCoordinator()
	retried, err := b.commitAndBump(first)
	require.NoError(t, err)
	assert.Equal(t, second, retried)

	other := service.Partition{Topic: "flights", ID: 1}
	var outOfOrder *node.SequenceError
	require.ErrorAs(t, b.produceInTransaction(second, flights, 1, other), &outOfOrder, "the second batch overtook the first")
	require.NoError(t, b.produceInTransaction(second, flights, 0))
	_, err = b.commitAndBump(first)
	assert.ErrorIs(t, err, transaction.ErrFenced)
	assert.Equal(t, failure.Fenced, requireFailure(t, b.produceInTransaction(first, other, 0)).Code)

	x, err := await(b, "the transaction", func(done func(transaction.Transaction, error)) { b.all[1].Coordinator().DescribeTransaction("p", done) })
	require.NoError(t, err)
	assert.Equal(t, transaction.Ongoing, x.State)
	assert.Equal(t, []service.Partition{flights, other}, x.Partitions)
}

func TestNextTransactionWaitsForThePreviousMarker(t *testing.T) {
	dropMarkers := true
	b := start(t, 2, func(c *service.Config) {
		send := c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			if _, marker := m.(coordinator.TransactionEnd); marker && dropMarkers {
				return nil
			}
			return send(to, m)
		}
	})
	b.awaitCoordinator()
	b.createTopic("flights", 2, 1)
	remote := flights
	if b.leader(1, remote) == 1 {
		remote.ID = 1
	}
	p, err := b.beginProducer("p")
	require.NoError(t, err)
	require.NoError(t, b.produceInTransaction(p, remote, 0))
	p, err = b.commitAndBump(p)
	require.NoError(t, err)
	require.ErrorIs(t, b.produceInTransaction(p, remote, 0), transaction.ErrBusy, "the pending marker would commit this record")

	dropMarkers = false
	b.runUntil("the marker is stored", func() bool { return b.produceInTransaction(p, remote, 0) == nil })
	open, err := b.all[2].OpenTransactions(remote)
	require.NoError(t, err)
	assert.Equal(t, map[int64]int64{p.ID: 2}, open)
}

func TestCommitWaitsForSlowMarkers(t *testing.T) {
	var sendMarker func() error
	b := start(t, 2, func(c *service.Config) {
		send := c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			if _, marker := m.(coordinator.TransactionEnd); marker {
				sendMarker = func() error { return send(to, m) }
				return nil
			}
			return send(to, m)
		}
	})
	b.awaitCoordinator()
	b.createTopic("flights", 2, 1)
	remote := flights
	if b.leader(1, remote) == 1 {
		remote.ID = 1
	}
	p, err := b.beginProducer("p")
	require.NoError(t, err)
	require.NoError(t, b.produceInTransaction(p, remote, 0))
	finished := false
	b.all[1].Coordinator().FinishTransaction("p", p, true, func(err error) { finished = assert.NoError(t, err) })
	b.runUntil("the marker is sent", func() bool { return sendMarker != nil && len(b.queue) == 0 })

	b.now = b.now.Add(1500 * time.Millisecond)
	b.all[1].Tick()
	b.runUntil("the timers have run", func() bool { return len(b.queue) == 0 })
	require.False(t, finished, "the marker is not stored")
	require.NoError(t, sendMarker())
	b.runUntil("the commit returns", func() bool { return finished })
}

func TestFinishBumpsTheEpoch(t *testing.T) {
	b, _ := startCoordinator(t, 2)
	p, err := b.beginProducer("p")
	require.NoError(t, err)
	enlist := func(done func(error)) { b.all[2].Coordinator().EnlistGroup("p", p, "g", done) }
	require.NoError(t, b.awaitErr("an enlistment", enlist))

	next, err := await(b, "a commit", func(done func(transaction.Producer, error)) {
		b.all[1].Coordinator().FinishTransactionAndBump("p", p, true, done)
	})
	require.NoError(t, err)
	assert.Equal(t, transaction.Producer{ID: p.ID, Epoch: p.Epoch + 1}, next)
}

func TestProducerOutlivesItsEpochs(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "commits 32,769 transactions")
	b, _ := startCoordinator(t, 1)
	first, err := b.beginProducer("p")
	require.NoError(t, err)
	p := first
	for range math.MaxInt16 + 2 {
		require.NoError(t, b.produceInTransaction(p, flights, 0))
		p, err = b.commitAndBump(p)
		require.NoError(t, err)
	}
	assert.NotEqual(t, first.ID, p.ID)
	b.runUntil("no transaction is left open", func() bool { open, err := b.all[1].OpenTransactions(flights); return err == nil && len(open) == 0 })
}

// startOpenTransaction starts three brokers and opens a transaction on the topic "flights". Broker 1 is the
// transaction coordinator and holds the topic's only replica, so it can write markers even when a test blocks
// replication of the commit decision in __groups.
func startOpenTransaction(t *testing.T) (*brokers, transaction.Producer) {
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

func (b *brokers) commitTransaction(p transaction.Producer) error {
	return b.awaitErr("a commit", func(done func(error)) { b.all[1].Coordinator().EndTransaction("p", p, true, done) })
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
	b.all[1].Coordinator().EndTransaction("p", p, true, func(error) {})
	b.runUntil("the commit is in the coordinator's log", func() bool { return len(b.queue) == 0 })
	b.restartCoordinator()
	assert.Error(t, b.commitTransaction(p))
	require.True(t, isOpen(), "wrote a marker for a commit that only the coordinator has")

	b.mute = false
	b.runUntil("the retry succeeds", func() bool { return b.commitTransaction(p) == nil })
	b.runUntil("the marker is written", func() bool { return !isOpen() })
}
