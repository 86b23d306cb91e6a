package kafka_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// findCoordinator returns the ID of a group's coordinator.
func findCoordinator(t *testing.T, ctx context.Context, k *kgo.Client, group string) int {
	r := kadm.NewClient(k).FindGroupCoordinators(ctx, group)[group]
	require.NoError(t, r.Err)
	return int(r.NodeID)
}

// Members keep their assignments and can still commit after their coordinator crashes.
func TestGroupSurvivesCoordinatorCrash(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	writer := client(t, c, kgo.AllowAutoTopicCreation())
	write := func(from int) {
		for i := range 10 {
			require.NoError(t, writer.ProduceSync(ctx, &kgo.Record{Topic: "flights", Value: fmt.Append(nil, from+i)}).FirstErr())
		}
	}
	write(0)
	var lost atomic.Bool
	k := client(t, c, kgo.ConsumerGroup("dashboards"), kgo.ConsumeTopics("flights"),
		kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) { lost.Store(true) }))
	next := 0
	read := func(to int) {
		for next < to {
			f := k.PollFetches(ctx)
			require.NoError(t, f.Err())
			for _, r := range f.Records() {
				require.Equal(t, fmt.Sprint(next), string(r.Value), "records must arrive once and in order")
				next++
			}
		}
	}
	read(10)
	for range 2 {
		victim := findCoordinator(t, ctx, writer, "dashboards")
		c.Crash(victim)
		require.NoError(t, k.CommitUncommittedOffsets(ctx), "commit of records consumed before the crash")
		write(next)
		read(next + 10)
		c.Restart(victim)
	}
	assert.False(t, lost.Load())
	offsets, err := kadm.NewClient(writer).FetchOffsets(ctx, "dashboards")
	require.NoError(t, err)
	at, _ := offsets.Lookup("flights", 0)
	assert.EqualValues(t, 20, at.At)
}

// Deleting a topic deletes its committed offsets, so a recreated topic is read from the start. A late commit for the
// old topic must not make the group skip records.
func TestRecreatedTopicIsReadFromStart(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, NoAutoCreate: true})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	writer := client(t, c)
	admin := kadm.NewClient(writer)
	fill := func(life string) {
		_, err := admin.CreateTopic(ctx, 1, 3, nil, "flights")
		require.NoError(t, err)
		for i := range 10 {
			require.NoError(t, writer.ProduceSync(ctx, &kgo.Record{Topic: "flights", Value: fmt.Append(nil, life, i)}).FirstErr())
		}
	}
	reader := func(group string) *kgo.Client {
		return client(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics("flights"), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.HeartbeatInterval(50*time.Millisecond), kgo.MetadataMaxAge(100*time.Millisecond))
	}
	read := func(k *kgo.Client, life string) {
		for i := 0; i < 10; {
			for _, r := range k.PollFetches(ctx).Records() { // ignore errors while the topic is being recreated
				if string(r.Value) == fmt.Sprint(life, i) {
					i++
				}
			}
			require.NoError(t, ctx.Err(), "%s%d is missing", life, i)
		}
	}
	fill("a")
	_, err := admin.CreateTopic(ctx, 1, 3, nil, "other")
	require.NoError(t, err)
	first := reader("first")
	read(first, "a")
	require.NoError(t, first.CommitUncommittedOffsets(ctx))
	first.Close()
	member := client(t, c, kgo.ConsumerGroup("first"), kgo.ConsumeTopics("other"), kgo.DisableAutoCommit())

	_, err = admin.DeleteTopic(ctx, "flights")
	require.NoError(t, err)
	require.Eventually(t, func() bool { // wait for the deletion to reach the coordinator
		offsets, err := admin.FetchOffsets(ctx, "first")
		return err == nil && len(offsets) == 0 // no offsets may remain, or admin tools would query the deleted topic
	}, 10*time.Second, time.Millisecond)
	fill("b")
	require.Eventually(t, func() bool {
		q := commitRequest("first", 6, 0)
		if q.MemberID, q.Generation = member.GroupMetadata(); q.MemberID == "" {
			return false
		}
		r, err := q.RequestWith(ctx, writer)
		return err == nil && r.Topics[0].Partitions[0].ErrorCode == 0
	}, 10*time.Second, time.Millisecond)
	member.Close()
	read(reader("first"), "b")
}

// Two members share a topic until one leaves. Committed offsets and their metadata survive a restart.
func TestClassicGroupRebalancesAndCommits(t *testing.T) {
	t.Parallel()
	b := start(t, nil)
	p := b.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	send := func(from, to int) {
		for i := from; i < to; i++ {
			require.NoError(t, p.ProduceSync(testContext(t), &kgo.Record{Topic: "flights", Partition: int32(i % 2), Value: fmt.Append(nil, i)}).FirstErr())
		}
	}
	send(0, 10)
	member := func() *kgo.Client {
		return b.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("flights"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	}
	one := member()
	assert.Len(t, read(t, one, 10), 10)
	require.NoError(t, one.CommitUncommittedOffsets(testContext(t)))
	two := member()
	got := map[string]bool{}
	deadline := time.Now().Add(15 * time.Second)
	var mine [2]int
	for i := 10; mine[0] == 0 || mine[1] == 0; i += 2 {
		require.True(t, time.Now().Before(deadline), "the second member never got a partition: %v", mine)
		send(i, i+2)
		for k, c := range []*kgo.Client{one, two} {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { mine[k]++; got[string(r.Value)] = true })
			cancel()
		}
		// Count only records consumed after the rebalance: reset the first member's count until the second member has
		// received a record.
		if i > 10 && mine[0] > 0 && mine[1] == 0 {
			mine[0] = 0
		}
	}
	require.NoError(t, one.CommitUncommittedOffsets(testContext(t)))
	require.NoError(t, two.CommitUncommittedOffsets(testContext(t)))
	two.Close()
	require.Eventually(t, func() bool {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Groups = []string{"g"}
		r, err := q.RequestWith(testContext(t), p)
		return err == nil && r.Groups[0].State == "Stable" && len(r.Groups[0].Members) == 1
	}, 10*time.Second, 20*time.Millisecond)
	one.Close()
	b.restart()
	commits := kmsg.NewPtrOffsetFetchRequest()
	commits.Group = "g"
	c := b.client()
	require.Eventually(t, func() bool {
		r, err := commits.RequestWith(testContext(t), c)
		if err != nil || r.ErrorCode != 0 || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 2 {
			return false
		}
		return r.Topics[0].Partitions[0].Offset >= 5 && r.Topics[0].Partitions[1].Offset >= 5
	}, 10*time.Second, 20*time.Millisecond)
}

// commitRequest builds an OffsetCommit request for partition 0 of "flights", without a member ID.
func commitRequest(group string, offset int64, epoch int32) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "flights", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: epoch}}},
	}}
}

func TestCommitOnRecreatedTopicIsStoredOrRejected(t *testing.T) {
	b, ctx := start(t, nil), testContext(t)
	k := b.client(kgo.TransactionalID("p"))
	admin := kadm.NewClient(k)
	for life := range 3 {
		if life > 0 {
			_, err := admin.DeleteTopic(ctx, "flights")
			require.NoError(t, err)
		}
		_, err := admin.CreateTopic(ctx, 1, 1, nil, "flights")
		require.NoError(t, err)
	}
	id, epoch, err := k.ProducerID(ctx)
	require.NoError(t, err)
	current, want := b.svc.Image().Topic("flights").Epoch, map[string]int64{}
	for leaderEpoch, code := range map[int32]int16{-1: 0, 0: 0, current: 0, current - 1: kerr.UnknownTopicOrPartition.Code} {
		plain, txn := fmt.Sprint("plain", leaderEpoch), fmt.Sprint("txn", leaderEpoch)
		assert.Equal(t, code, b.roundTrip(commitRequest(plain, 7, leaderEpoch), 6).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		b.roundTrip(&kmsg.AddOffsetsToTxnRequest{TransactionalID: "p", ProducerID: id, ProducerEpoch: epoch, Group: txn}, 2)
		r := b.roundTrip(&kmsg.TxnOffsetCommitRequest{TransactionalID: "p", ProducerID: id,
			ProducerEpoch: epoch, Group: txn, Topics: []kmsg.TxnOffsetCommitRequestTopic{
				{Topic: "flights", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 7, LeaderEpoch: leaderEpoch}}},
			}}, 2)
		assert.Equal(t, code, r.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		want[plain], want[txn] = 7, 7
		if code != 0 {
			want[plain], want[txn] = 0, 0
		}
	}
	b.roundTrip(&kmsg.EndTxnRequest{TransactionalID: "p", ProducerID: id, ProducerEpoch: epoch, Commit: true}, 2)
	b.restart()
	for group, offset := range want {
		require.Eventually(t, func() bool {
			got, err := admin.FetchOffsets(ctx, group)
			return err == nil && got["flights"][0].At == offset
		}, 10*time.Second, time.Millisecond, group)
	}
	got, err := admin.FetchOffsets(ctx, "plain0")
	require.NoError(t, err)
	assert.EqualValues(t, -1, got["flights"][0].LeaderEpoch, "consumers would take epoch 0 for a truncation")
}
