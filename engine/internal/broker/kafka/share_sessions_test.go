package kafka_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
)

// A member that has lost a partition acknowledges its last records and forgets it in one
// request. It discards any record that it gets from that partition afterwards.
func TestShareFetchAcknowledgesAndForgets(t *testing.T) {
	t.Run("in the session", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testAcknowledgeAndForget(t, false) })
	})
	t.Run("forgotten earlier", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testAcknowledgeAndForget(t, true) })
	})
}

func testAcknowledgeAndForget(t *testing.T, forgottenEarlier bool) {
	b := startInMemory(t, func(c *kafka.Config) { c.Partitions = 1 })
	c := b.client()
	require.NoError(t, setGroup(t, c, "s", "share.auto.offset.reset", "earliest"))

	job := &kgo.Record{Topic: "jobs", Value: []byte("v")}
	require.NoError(t, c.ProduceSync(testContext(t), job).FirstErr())
	topics, err := kadm.NewClient(c).ListTopics(testContext(t), "jobs")
	require.NoError(t, err)
	id := topics["jobs"].ID

	// A client looks up the coordinator before it fetches, which creates the groups' topic.
	findCoordinator(t, testContext(t), c, "s")

	type acks = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	add := func(batches acks) []kmsg.ShareFetchRequestTopic {
		partitions := []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: batches}}
		return []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: partitions}}
	}
	forget := []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: id, Partitions: []int32{0}}}

	// fetch sends the member's next request, and returns the delivery count of each acquired range.
	epochs := map[string]int32{}
	fetch := func(member string, q kmsg.ShareFetchRequest) (deliveries []int16) {
		q.GroupID = new("s")
		q.MemberID = &member
		q.ShareSessionEpoch = epochs[member]
		epochs[member]++

		r, err := q.RequestWith(testContext(t), c.Broker(1))
		require.NoError(t, err)
		require.Zero(t, r.ErrorCode)

		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				require.Zero(t, p.ErrorCode)
				require.Zero(t, p.AcknowledgeErrorCode)
				for _, acquired := range p.AcquiredRecords {
					deliveries = append(deliveries, acquired.DeliveryCount)
				}
			}
		}
		return deliveries
	}

	require.Equal(t, []int16{1}, fetch("old", kmsg.ShareFetchRequest{Topics: add(nil)}))
	if forgottenEarlier {
		require.Empty(t, fetch("old", kmsg.ShareFetchRequest{ForgottenTopicsData: forget}))
	}

	release := add(acks{{AcknowledgeTypes: []int8{int8(kgo.AckRelease)}}})
	assert.Empty(t, fetch("old", kmsg.ShareFetchRequest{Topics: release, ForgottenTopicsData: forget}))
	assert.Empty(t, fetch("old", kmsg.ShareFetchRequest{}))
	assert.Equal(t, []int16{2}, fetch("new", kmsg.ShareFetchRequest{Topics: add(nil)}))
}

// A fetch that returns one partition's records must still fix the start offset of a new one.
func TestShareFetchStartsEveryPartition(t *testing.T) {
	t.Run("in a new session", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testStartsEveryPartition(t, 0) })
	})
	t.Run("added to a session", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testStartsEveryPartition(t, 1) })
	})
}

func testStartsEveryPartition(t *testing.T, epoch int32) {
	b := startInMemory(t, func(c *kafka.Config) { c.Partitions = 2 })
	ctx := testContext(t)
	c := b.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	send := func(partition int32) {
		job := &kgo.Record{Topic: "jobs", Partition: partition}
		require.NoError(t, c.ProduceSync(ctx, job).FirstErr())
	}

	send(0)
	topics, err := kadm.NewClient(c).ListTopics(ctx, "jobs")
	require.NoError(t, err)
	findCoordinator(t, ctx, c, "s")

	// fetch adds partitions to the session, and returns those that delivered records.
	fetch := func(epoch int32, add ...int32) (served []int32) {
		jobs := kmsg.ShareFetchRequestTopic{TopicID: topics["jobs"].ID}
		for _, p := range add {
			jobs.Partitions = append(jobs.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
		}
		q := kmsg.ShareFetchRequest{GroupID: new("s"), MemberID: new("m"), ShareSessionEpoch: epoch}
		q.Topics = append(q.Topics, jobs)

		r, err := q.RequestWith(ctx, c.Broker(1))
		require.NoError(t, err)
		require.Zero(t, r.ErrorCode)
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				require.Zero(t, p.ErrorCode)
				served = append(served, p.Partition)
			}
		}
		return served
	}

	require.Empty(t, fetch(0, 0))
	send(0)
	require.Equal(t, []int32{0}, fetch(epoch, 0, 1))

	synctest.Wait()
	send(1)
	assert.Equal(t, []int32{1}, fetch(epoch+1))
}
