package kafka_test

import (
	"fmt"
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
	"logbook/engine/record"
)

// A transaction's later batches do not overtake a first one that the coordinator could not verify.
func TestUnverifiedBatchIsNotOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		k, write := refuseFirstBatch(t, c)

		for behind := range int32(6) {
			assert.ErrorIs(t, write(k, 1+behind), kerr.NotEnoughReplicas)
		}
		assert.NoError(t, write(k, 0))
		assert.NoError(t, write(k, 1))
	})
}

// After a leader change, the connection never sees the resent batch. That must cost only one retry,
// since sarama makes three.
func TestUnverifiedBatchIsResentElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		k, write := refuseFirstBatch(t, c)
		require.NoError(t, write(client(t, c, kgo.MaxVersions(kversion.V3_6_0())), 0))

		_ = write(k, 1)
		assert.NoError(t, write(k, 1))
	})
}

// batchWriter sends a transaction's batch of one record.
type batchWriter func(k *kgo.Client, sequence int32) error

// refuseFirstBatch returns a client whose transaction's first batch could not be verified.
func refuseFirstBatch(t *testing.T, c *kafkatest.Cluster) (*kgo.Client, batchWriter) {
	ctx := testContext(t)
	k := client(t, c, kgo.MaxVersions(kversion.V3_6_0()))
	_, err := kadm.NewClient(k).CreateTopic(ctx, 1, 1, nil, "t")
	require.NoError(t, err)
	time.Sleep(time.Second)
	c.Produce("t", "earlier") // an empty partition would insist on sequence number 0
	leader := c.Leader("t", 0)

	var id string
	for i := 0; id == ""; i++ {
		found := kadm.NewClient(k).FindTxnCoordinators(ctx, fmt.Sprint(i))[fmt.Sprint(i)]
		require.NoError(t, found.Err)
		if int(found.NodeID) != leader {
			id = found.Name
		}
	}

	producer, epoch, err := client(t, c, kgo.TransactionalID(id)).ProducerID(ctx)
	require.NoError(t, err)
	_, err = k.Request(ctx, &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	})
	require.NoError(t, err)

	write := func(k *kgo.Client, sequence int32) error {
		from := &record.Producer{ID: producer, Epoch: epoch, BaseSequence: sequence}
		batch, err := record.V2.AppendFrames(nil, []record.Record{{Timestamp: time.Now()}},
			record.Encoding{Producer: from, Transactional: true})
		require.NoError(t, err)

		partitions := []kmsg.ProduceRequestTopicPartition{{Records: batch}}
		q := &kmsg.ProduceRequest{TransactionID: &id}
		q.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}
		r, err := q.RequestWith(ctx, k.Broker(leader))
		require.NoError(t, err)
		return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	}

	c.Cut(leader, leader%3+1)
	c.Cut(leader, (leader+1)%3+1)
	require.ErrorIs(t, write(k, 0), kerr.NotEnoughReplicas)
	c.Heal()
	time.Sleep(5 * time.Second)
	return k, write
}
