package service_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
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

// rebalance joins and syncs the only member of a classic group.
func (b *brokers) rebalance(name, member string, assignment []byte) group.ClassicRequest {
	joined, err := await(b, "a join", func(done func(group.ClassicReply, error)) {
		b.all[1].JoinClassic(name, group.ClassicJoin{
			Member: member, ProtocolType: "connect", Protocols: []group.Protocol{{Name: "p"}}, Session: time.Minute, Rebalance: time.Minute,
		}, func(r group.ClassicReply) { done(r, r.Err) })
	})
	require.NoError(b.t, err)
	q := group.ClassicRequest{Member: joined.Member, Generation: joined.Generation, Assignments: map[string][]byte{joined.Member: assignment}}
	require.NoError(b.t, b.awaitErr("a sync", func(done func(error)) { b.all[1].SyncClassic(name, q, func(r group.ClassicReply) { done(r.Err) }) }))
	return q
}

func (b *brokers) beginProducer(id string) (service.Producer, error) {
	return await(b, "a producer", func(done func(service.Producer, error)) {
		b.all[1].BeginProducer(id, transaction.Nobody, time.Minute, done)
	})
}

// commitLargeMetadata starts an offset commit whose metadata string has the given size, to grow the __groups log.
func (b *brokers) commitLargeMetadata(size int, done func(error)) {
	offsets := map[service.Partition]service.OffsetAndMetadata{flights: {Note: service.OffsetMetadata{Metadata: strings.Repeat("x", size)}}}
	b.all[1].CommitClassic("filler", group.ClassicRequest{Generation: -1}, offsets, done)
}

func TestGroupsCompactionPreservesEveryKindOfState(t *testing.T) {
	b, log := startCoordinator(t, 1)
	s := b.all[1]
	classic := b.rebalance("classic", "", []byte("assignment"))
	native, err := await(b, "a join", func(done func(service.GroupReply, error)) {
		s.Join("native", group.Request{Topics: []string{"flights"}, SessionTimeout: time.Minute}, done)
	})
	require.NoError(t, err)
	_, err = await(b, "a join", func(done func(group.ConsumerReply, error)) {
		s.HeartbeatConsumer("consumer", group.ConsumerHeartbeat{Member: "m", Topics: []string{"flights"}, Patience: time.Minute, Owned: []service.Partition{}}, done)
	})
	require.NoError(t, err)
	b.commit("committed", flights, 0)
	open, err := b.beginProducer("open")
	require.NoError(t, err)
	require.NoError(t, b.awaitErr("an add", func(done func(error)) { s.AddToTransaction("open", open, nil, []string{"pending"}, done) }))
	require.NoError(t, b.awaitErr("a commit", func(done func(error)) {
		s.CommitPositions("pending", "open", open, group.ClassicRequest{}, map[service.Partition]int64{flights: 5}, nil, done)
	}))

	// Repeat until __groups is compacted: start a large write, and while it is in flight, commit an offset and
	// initialize a producer. Compaction must lose neither update.
	rounds := 0
	for look, _ := s.PartitionState(groupsPartition); look.LogStartOffset == 0; look, _ = s.PartitionState(groupsPartition) {
		rounds++
		require.Less(t, rounds, 12, "the log is not compacted by size")
		succeed := func(err error) { assert.NoError(t, err) }
		b.commitLargeMetadata(1<<20, succeed)
		s.CommitClassic("in-flight", group.ClassicRequest{Generation: -1}, map[service.Partition]service.OffsetAndMetadata{flights: {Offset: int64(rounds)}}, succeed)
		s.BeginProducer(fmt.Sprint("p", rounds), transaction.Nobody, time.Minute, func(_ service.Producer, err error) { succeed(err) })
		b.runUntil("all are stored", func() bool { return len(b.queue) == 0 })
	}
	b.restartCoordinator()
	s = b.all[1]

	assert.NoError(t, b.awaitErr("a heartbeat", func(done func(error)) { s.HeartbeatClassic("classic", classic, done) }))
	_, err = await(b, "a heartbeat", func(done func(service.GroupReply, error)) {
		s.Group("native", group.Request{Kind: group.Heartbeat, Member: native.Member, Generation: native.Generation}, done)
	})
	assert.NoError(t, err)
	consumer, err := await(b, "a group", func(done func(service.ConsumerGroup, error)) { s.DescribeConsumer("consumer", done) })
	assert.NoError(t, err)
	assert.Len(t, consumer.Members, 1)
	assert.Len(t, b.committed("committed"), 1)
	assert.EqualValues(t, rounds, b.committed("in-flight")[flights])
	_, err = await(b, "a producer", func(done func(transaction.Transaction, error)) { s.DescribeTransaction(fmt.Sprint("p", rounds), done) })
	assert.NoError(t, err)
	assert.Empty(t, b.committed("pending"))
	assert.NoError(t, b.awaitErr("an end", func(done func(error)) { s.FinishTransaction("open", open, true, done) }))
	assert.EqualValues(t, 5, b.committed("pending")[flights])

	for _, name := range []string{"classic", "native", "consumer"} {
		line := fmt.Sprintf(`msg="group rebalanced" group=%s protocol=%s`, name, name)
		assert.Equal(t, 1, strings.Count(log.String(), line), "%s in %s", line, log)
	}
}

func TestGroupsLogSizeCountsAcrossRestarts(t *testing.T) {
	b, _ := startCoordinator(t, 1)
	for i := range 9 {
		require.NoError(t, b.awaitErr("a commit", func(done func(error)) { b.commitLargeMetadata(1<<20, done) }))
		if i == 2 {
			b.restartCoordinator()
		}
	}
	assert.Less(t, b.all[1].Size(groupsPartition), int64(5<<20))
}

func TestGroupsLogIsBoundedUnderReads(t *testing.T) {
	b, _ := startCoordinator(t, 2)
	for range 8 { // grow the log to just below the size that triggers a compaction
		require.NoError(t, b.awaitErr("a commit", func(done func(error)) { b.commitLargeMetadata(1<<20-500, done) }))
	}
	require.Greater(t, b.all[1].Size(groupsPartition), int64(7<<20))
	for range 200 {
		b.committed("g")
	}
	assert.Less(t, b.all[1].Size(groupsPartition), int64(4<<20))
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
