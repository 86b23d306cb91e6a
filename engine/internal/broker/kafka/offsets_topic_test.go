package kafka_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Clients can consume committed offsets from __consumer_offsets, as lag monitors do.
func TestCommittedOffsetsCanBeRead(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: []byte("x")}, &kgo.Record{Topic: "t", Value: []byte("y")}).FirstErr())
	admin := kadm.NewClient(c)
	const commits = 5
	for i := range commits {
		var o kadm.Offsets
		o.Add(kadm.Offset{Topic: "t", Partition: 0, At: int64(i % 2), LeaderEpoch: -1, Metadata: fmt.Sprint("note ", i)})
		require.NoError(t, admin.CommitAllOffsets(testContext(t), "g", o))
	}
	_, err := admin.DeleteGroup(testContext(t), "g")
	require.NoError(t, err)

	topics, err := admin.ListTopicsWithInternal(testContext(t))
	require.NoError(t, err)
	ends, err := admin.ListEndOffsets(testContext(t), topics.Names()...)
	require.NoError(t, err)
	require.NoError(t, ends.Error())
	require.Contains(t, ends, "__consumer_offsets")

	reader := b.client(kgo.ConsumeTopics("__consumer_offsets"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	var got []string
	for len(got) < commits+1 {
		f := reader.PollFetches(testContext(t))
		require.NoError(t, f.Err())
		f.EachRecord(func(r *kgo.Record) {
			key := kmsg.NewOffsetCommitKey()
			require.NoError(t, key.ReadFrom(r.Key))
			assert.Equal(t, []any{"g", "t", int32(0)}, []any{key.Group, key.Topic, key.Partition})
			if r.Value == nil {
				got = append(got, "removed")
				return
			}
			v := kmsg.NewOffsetCommitValue()
			require.NoError(t, v.ReadFrom(r.Value))
			got = append(got, fmt.Sprint(v.Offset, " ", v.Metadata))
		})
	}
	assert.Equal(t, []string{"0 note 0", "1 note 1", "0 note 2", "1 note 3", "0 note 4", "removed"}, got)
}

// A lag monitor must not take a new leader of __consumer_offsets for a truncation.
func TestCommittedOffsetsAreReadOnceThroughRestarts(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	reader := b.client(kgo.ConsumeTopics("__consumer_offsets"))
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr())

	for range 3 {
		b.restart()
		offsets := kadm.Offsets{"t": {0: {At: 1, LeaderEpoch: -1}}}
		require.NoError(t, kadm.NewClient(c).CommitAllOffsets(testContext(t), "g", offsets))
		assert.Len(t, read(t, reader, 1), 1)
	}
}

// DescribeProducers must work on __consumer_offsets, because "kafka-transactions find-hanging" queries every topic and
// retries unknown ones forever.
func TestProducersOfTheOffsetsTopic(t *testing.T) {
	b := start(t, nil)
	(&target{b.dial, map[string][16]byte{}}).awaitCoordinators(t)
	q := kmsg.NewPtrDescribeProducersRequest()
	q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "__consumer_offsets", Partitions: []int32{0}}}
	assert.Zero(t, b.roundTrip(q, 0).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ErrorCode)
}

// A share group is still a share group after its offsets are deleted. Kafka's tools rely on that to delete the group.
func TestShareGroupWithoutOffsets(t *testing.T) {
	b := start(t, nil)
	require.NoError(t, b.client().ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr())
	(&target{b.dial, map[string][16]byte{}}).awaitCoordinators(t)
	set := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	set.GroupID, set.Topics = "g", []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 0}},
	}}
	require.Zero(t, b.roundTrip(set, 0).(*kmsg.AlterShareGroupOffsetsResponse).ErrorCode)
	forget := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	forget.GroupID, forget.Topics = "g", []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "t"}}
	require.Zero(t, b.roundTrip(forget, 0).(*kmsg.DeleteShareGroupOffsetsResponse).ErrorCode)
	for _, g := range b.roundTrip(kmsg.NewPtrListGroupsRequest(), 5).(*kmsg.ListGroupsResponse).Groups {
		assert.Equal(t, "share", g.GroupType, g.Group)
	}
}
