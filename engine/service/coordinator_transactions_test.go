package service_test

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/service"
)

// produceInTransaction adds a partition to the transaction and then writes one record to it, as a Produce request does
// under KIP-890. The transactional ID is always "p".
func (b *brokers) produceInTransaction(by service.Producer, p service.Partition, sequence int32, others ...service.Partition) error {
	s := b.all[b.leader(1, p)]
	if err := b.awaitErr("an enlistment", func(done func(error)) { s.EnlistPartition("p", by, p, slices.Values(others), done) }); err != nil {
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

func (b *brokers) commitAndBump(by service.Producer) (service.Producer, error) {
	return await(b, "a commit", func(done func(service.Producer, error)) { b.all[1].EndTransactionAndBump("p", by, true, done) })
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

	x, err := await(b, "the transaction", func(done func(transaction.Transaction, error)) { b.all[1].DescribeTransaction("p", done) })
	require.NoError(t, err)
	assert.Equal(t, transaction.Ongoing, x.State)
	assert.Equal(t, []service.Partition{flights, other}, x.Partitions)
}

// During a rolling upgrade, brokers of release 1.5.19 read this field.
func TestIntroductionAnnouncesTransactionEpochs(t *testing.T) {
	b := start(t, 1, nil)
	assert.Equal(t, 2, b.all[1].Introduction().(service.Introduce).TransactionVersion)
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
