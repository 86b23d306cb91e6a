package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
)

func TestMaxTimestampInAnOpenTransaction(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	k := client(t, c, kgo.TransactionalID("p"))
	list := func(isolation int8) []int64 {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp = -3
		q := kmsg.NewPtrListOffsetsRequest()
		q.IsolationLevel = isolation
		q.Topics = []kmsg.ListOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
		}

		r, err := q.RequestWith(t.Context(), k)
		require.NoError(t, err)
		got := r.Topics[0].Partitions[0]
		require.Zero(t, got.ErrorCode)
		return []int64{got.Offset, got.Timestamp}
	}

	c.Produce("t", "committed")
	assert.Zero(t, list(1)[0])

	at := time.Now().Add(time.Minute)
	require.NoError(t, k.BeginTransaction())
	require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: at}).FirstErr())
	assert.Equal(t, []int64{1, at.UnixMilli()}, list(0))
	assert.Equal(t, []int64{-1, -1}, list(1))
}

// A program that rewinds a group commits what ListOffsets returns. With a later epoch than the
// record's, franz-go would not commit the records that follow.
func TestListOffsetsReturnsTheRecordsEpoch(t *testing.T) {
	synctest.Test(t, testListOffsetsReturnsTheRecordsEpoch)
}

func testListOffsetsReturnsTheRecordsEpoch(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Topics: map[string]int{"t": 1}})
	failOver := func() {
		old := c.Leader("t", 0)
		c.Crash(old)
		time.Sleep(5 * time.Second)
		c.Restart(old)
		time.Sleep(5 * time.Second)
	}
	for range 3 {
		c.Produce("t", "first of its epoch")
		time.Sleep(time.Second)
		c.Produce("t", "last of its epoch")
		failOver()
	}

	k := client(t, c, kgo.ConsumeTopics("t"))
	ctx := testContext(t)
	var records []*kgo.Record
	for len(records) < 6 && ctx.Err() == nil {
		records = append(records, k.PollFetches(ctx).Records()...)
	}
	require.Len(t, records, 6)
	require.Greater(t, records[5].LeaderEpoch, records[0].LeaderEpoch)

	admin := kadm.NewClient(k)
	position := func(listed kadm.ListedOffsets, err error) kgo.EpochOffset {
		require.NoError(t, err)
		require.NoError(t, listed.Error())
		return kgo.EpochOffset{Epoch: listed["t"][0].LeaderEpoch, Offset: listed["t"][0].Offset}
	}
	for _, r := range records {
		want := kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset}
		assert.Equal(t, want, position(admin.ListOffsetsAfterMilli(ctx, r.Timestamp.UnixMilli(), "t")))

		_, err := admin.DeleteRecords(ctx, kadm.Offsets{"t": {0: {At: r.Offset}}})
		require.NoError(t, err)
		assert.Equal(t, want, position(admin.ListStartOffsets(ctx, "t")))
	}
	assert.Greater(t, position(admin.ListEndOffsets(ctx, "t")).Epoch, records[5].LeaderEpoch)
}

// Clients from before ListOffsets v5, such as aiokafka, do not retry OFFSET_NOT_AVAILABLE.
func TestNewLeaderWithoutAHighWatermark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		c.CreateTopic("t", 1, nil)
		v4 := client(t, c, kgo.MaxVersions(kversion.V2_1_0()))
		v5 := client(t, c, kgo.MaxVersions(kversion.V2_2_0()))
		list := func(k *kgo.Client, id int) int16 {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Timestamp = -1
			q := kmsg.NewPtrListOffsetsRequest()
			q.Topics = []kmsg.ListOffsetsRequestTopic{
				{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
			}
			r, err := q.RequestWith(t.Context(), k.Broker(id))
			require.NoError(t, err)
			return r.Topics[0].Partitions[0].ErrorCode
		}

		old := c.Leader("t", 0)
		next := old%3 + 1
		list(v4, next) // connects
		list(v5, next)
		c.Slow(20 * time.Millisecond)
		require.NoError(t, v5.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		c.Crash(old)

		require.Eventually(t, func() bool {
			return list(v5, next) == kerr.OffsetNotAvailable.Code
		}, 10*time.Second, time.Millisecond)
		assert.Equal(t, kerr.LeaderNotAvailable.Code, list(v4, next))
	})
}
