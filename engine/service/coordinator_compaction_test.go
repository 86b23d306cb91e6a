package service_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/service"
)

var groupsPartition = service.Partition{Topic: service.GroupsTopic}

func startCoordinator(t *testing.T, n int) (*brokers, *strings.Builder) {
	log := new(strings.Builder)
	b := start(t, n, func(c *service.Config) {
		c.Log.SegmentBytes, c.Log.Logger = 1<<20, slog.New(slog.NewTextHandler(log, nil))
	})
	b.createTopic("flights", 3, 1)
	b.awaitCoordinator()
	return b, log
}

func (b *brokers) restartCoordinator() {
	require.NoError(b.t, b.close(1))
	b.open(1)
	b.runUntil("the broker is the leader", func() bool {
		_, err := b.all[1].PartitionState(groupsPartition)
		return err == nil && len(b.queue) == 0
	})
}

func (b *brokers) beginProducer(id string) (service.Producer, error) {
	return await(b, "a producer", func(done func(service.Producer, error)) {
		b.all[1].BeginProducer(id, transaction.Nobody, time.Minute, done)
	})
}

func TestTransactionalIDLimit(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "registers 100,000 transactional ids")
	b, log := startCoordinator(t, 1)
	oldest, err := b.beginProducer("oldest")
	require.NoError(t, err)
	b.now = b.now.Add(time.Second)
	for i := 1; i < 100_000; i++ {
		b.all[1].BeginProducer(fmt.Sprint("p", i), transaction.Nobody, time.Minute, func(_ service.Producer, err error) { require.NoError(t, err) })
		if i%500 == 0 {
			b.runUntil("all are stored", func() bool { return len(b.queue) == 0 })
		}
	}
	_, err = b.beginProducer("new")
	require.ErrorContains(t, err, "limit of 100000 transactional ids")
	assert.Contains(t, log.String(), "transactional id rejected")
	_, err = b.beginProducer("p7")
	require.NoError(t, err, "known ids keep working")

	b.now = b.now.Add(2 * time.Hour)
	b.all[1].BeginProducer("new", transaction.Nobody, time.Minute, func(_ service.Producer, err error) { assert.NoError(t, err) })
	// Adding the transactional ID "new" evicts the ID "oldest". Reuse "oldest" while that eviction is still being
	// written.
	again, err := b.beginProducer("oldest")
	require.NoError(t, err)
	assert.NotEqual(t, oldest.ID, again.ID)
	assert.NoError(t, b.awaitErr("an add", func(done func(error)) { b.all[1].AddToTransaction("oldest", again, nil, []string{"g"}, done) }))
}
