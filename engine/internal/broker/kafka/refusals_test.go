package kafka_test

import (
	"fmt"
	"slices"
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
			assert.ErrorIs(t, write(k, 1+behind), kerr.NotLeaderForPartition)
		}
		assert.NoError(t, write(k, 0))
		assert.NoError(t, write(k, 1))
	})
}

// A batch that is resent on another connection ends the refusals too.
func TestUnverifiedBatchIsResentElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		k, write := refuseFirstBatch(t, c)
		require.NoError(t, write(client(t, c, kgo.MaxVersions(kversion.V3_6_0())), 0))

		assert.NoError(t, write(k, 1))
	})
}

// The batches left on a producer's old connection do not end the refusals on its new one.
func TestOldConnectionEndsNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		old, current := client(t, c), client(t, c)
		write := func(k *kgo.Client, sequence int32) error {
			return sendSequenced(t, k.Broker(1), record.Producer{ID: 7, BaseSequence: sequence}, nil)
		}

		require.ErrorIs(t, write(old, 0), kerr.UnknownTopicOrPartition)
		require.ErrorIs(t, write(current, 0), kerr.UnknownTopicOrPartition)
		createOnBrokers(t, c, 1, 2)
		c.Produce("t", "another producer's")

		assert.ErrorIs(t, write(old, 1), kerr.NotLeaderForPartition)
		assert.ErrorIs(t, write(current, 1), kerr.NotLeaderForPartition)
		assert.NoError(t, write(current, 0))
	})
}

// A broker that once refused a first batch as a follower accepts the next ones as the leader.
func TestRefusalEndsWhenAnotherLeaderStoresTheBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		createOnBrokers(t, c, 2, 1, 3)
		k := client(t, c)
		write := func(broker int, sequence int32) error {
			return sendSequenced(t, k.Broker(broker), record.Producer{ID: 7, BaseSequence: sequence}, nil)
		}

		require.ErrorIs(t, write(1, 0), kerr.NotLeaderForPartition)
		require.NoError(t, write(2, 0))
		c.Stop(2)
		time.Sleep(5 * time.Second)

		assert.NoError(t, write(1, 1))
		assert.NoError(t, write(1, 2))
	})
}

func TestProducerThatResendsNothingIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		k, write := refuseFirstBatch(t, c)

		for behind := range int32(15) {
			require.ErrorIs(t, write(k, 1+behind), kerr.NotLeaderForPartition)
		}
		assert.NoError(t, write(k, 16))
	})
}

// An outage that ends between a producer's first two batches does not let the second one in.
func TestFirstBatchIsNotOvertaken(t *testing.T) {
	// Each outage keeps broker 1 from writing to topic t, and returns the function that ends it.
	outages := map[*kerr.Error]func(*testing.T, *kafkatest.Cluster) func(){
		kerr.NotEnoughReplicas: func(t *testing.T, c *kafkatest.Cluster) func() {
			createOnBrokers(t, c, 1, 2)
			c.Stop(2)
			return func() { c.Restart(2) }
		},
		kerr.NotLeaderForPartition: func(t *testing.T, c *kafkatest.Cluster) func() {
			createOnBrokers(t, c, 2, 1, 3)
			return func() { c.Stop(2) }
		},
		kerr.UnknownTopicOrPartition: func(t *testing.T, c *kafkatest.Cluster) func() {
			return func() { createOnBrokers(t, c, 1, 2) }
		},
	}
	for want, begin := range outages {
		t.Run(want.Message, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
				k := client(t, c)
				id, epoch, err := k.ProducerID(testContext(t))
				require.NoError(t, err)
				write := func(sequence int32) error {
					from := record.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}
					return sendSequenced(t, k.Broker(1), from, nil)
				}

				end := begin(t, c)
				time.Sleep(5 * time.Second)
				require.ErrorIs(t, write(0), want)
				end()
				time.Sleep(5 * time.Second)
				c.Produce("t", "another producer's")

				assert.ErrorIs(t, write(1), kerr.NotLeaderForPartition)
				assert.ErrorIs(t, write(2), kerr.NotLeaderForPartition)
				for sequence := range int32(3) {
					assert.NoError(t, write(sequence))
				}
				assert.Equal(t, []string{"another producer's", "0", "1", "2"}, c.Values("t"))
			})
		})
	}
}

// The broker need not have seen the failed batch: a proxy or another broker may have refused it, or
// it is still on its way. Nor need it be the producer's first ever, since partitions forget.
func TestUnknownProducerStartsWithItsOldestBatch(t *testing.T) {
	for _, oldest := range []int32{0, 40} {
		synctest.Test(t, func(t *testing.T) {
			c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
			c.Produce("t", "another producer's")
			to := client(t, c).Broker(1)
			write := func(n int32) error {
				return sendSequenced(t, to, record.Producer{ID: 7, BaseSequence: oldest + n}, nil)
			}

			require.ErrorIs(t, write(1), kerr.NotLeaderForPartition)
			require.ErrorIs(t, write(2), kerr.NotLeaderForPartition)
			for n := range int32(3) {
				require.NoError(t, write(n))
			}
			want := []string{"another producer's", fmt.Sprint(oldest), fmt.Sprint(oldest + 1), fmt.Sprint(oldest + 2)}
			assert.Equal(t, want, c.Values("t"))
		})
	}
}

// Clients that a retry can harm are not asked for one without a reason.
func TestWhoMustResend(t *testing.T) {
	for name, tc := range map[string]struct {
		options         []kgo.Opt
		atFirst, behind error // for a batch of an unknown producer, and for one behind a refused batch
	}{
		"franz-go": {nil, kerr.NotLeaderForPartition, kerr.NotLeaderForPartition},
		"librdkafka 2.0": {
			named("librdkafka", "2.0.2", kmsg.Produce, 7), kerr.NotLeaderForPartition, kerr.NotLeaderForPartition,
		},
		"KafkaJS": {[]kgo.Opt{kgo.MaxVersions(kversion.V2_3_0())}, nil, kerr.NotLeaderForPartition},
		"sarama":  {named("sarama", "1.43", kmsg.Produce, 9), nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.Options{InMemory: true})
				to := client(t, c, tc.options...).Broker(1)
				write := func(id int64, sequence int32) error {
					return sendSequenced(t, to, record.Producer{ID: id, BaseSequence: sequence}, nil)
				}
				require.ErrorIs(t, write(8, 0), kerr.UnknownTopicOrPartition)
				createOnBrokers(t, c, 1)
				c.Produce("t", "another producer's")

				assert.ErrorIs(t, write(7, 40), tc.atFirst)
				assert.ErrorIs(t, write(8, 1), tc.behind)
			})
		})
	}
}

// named returns the options of a client with the given software, and a highest version of one request.
func named(name, version string, key kmsg.Key, highest int16) []kgo.Opt {
	// franz-go does not repeat its name after an ApiVersions request that was too new.
	versions := kversion.V4_0_0()
	versions.SetMaxKeyVersion(key.Int16(), highest)
	return []kgo.Opt{kgo.SoftwareNameAndVersion(name, version), kgo.MaxVersions(versions)}
}

// A broker remembers 100,000 refused batches. The next one replaces them all, which costs a retry.
func TestRefusalsAreForgottenAtTheLimit(t *testing.T) {
	const limit = 100_000

	for remembered, want := range map[int]error{limit - 1: nil, limit: kerr.NotLeaderForPartition} {
		t.Run(fmt.Sprint(remembered), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.Options{InMemory: true})
				to := client(t, c).Broker(1)
				write := func(id int64) error {
					return sendSequenced(t, to, record.Producer{ID: id, BaseSequence: 40}, nil)
				}

				const oldest, newest = 7, 8
				require.ErrorIs(t, write(oldest), kerr.UnknownTopicOrPartition)
				addRefusals(t, to, remembered-1)
				require.ErrorIs(t, write(newest), kerr.UnknownTopicOrPartition)
				createOnBrokers(t, c, 1)

				assert.NoError(t, write(newest))
				assert.ErrorIs(t, write(oldest), want)
			})
		})
	}
}

// addRefusals sends a first batch to each of n partitions that do not exist.
func addRefusals(t *testing.T, to *kgo.Broker, n int) {
	batch := encodeBatch(t, 1, 0, 0, "first")
	all := make([]kmsg.ProduceRequestTopicPartition, n)
	for i := range all {
		all[i] = kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: batch}
	}

	for partitions := range slices.Chunk(all, 1000) {
		q := &kmsg.ProduceRequest{}
		q.Topics = []kmsg.ProduceRequestTopic{{Topic: "missing", Partitions: partitions}}
		r, err := q.RequestWith(testContext(t), to)
		require.NoError(t, err)
		require.Equal(t, kerr.UnknownTopicOrPartition.Code, r.Topics[0].Partitions[0].ErrorCode)
	}
}

// createOnBrokers creates topic t with one partition, which the first replica leads.
func createOnBrokers(t *testing.T, c *kafkatest.Cluster, replicas ...int32) {
	createAssigned(t, client(t, c), replicas...)
	time.Sleep(time.Second)
}

func createAssigned(t *testing.T, k *kgo.Client, replicas ...int32) {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	r, err := q.RequestWith(testContext(t), k)
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(r.Topics[0].ErrorCode))
}

// sendSequenced sends topic t a batch of one record, whose value is its sequence number.
func sendSequenced(t *testing.T, to *kgo.Broker, from record.Producer, txnID *string) error {
	one := record.Record{Timestamp: time.Now(), Value: fmt.Append(nil, from.BaseSequence)}
	return sendBatch(t, to, from, txnID, one)
}

func sendBatch(t *testing.T, to *kgo.Broker, from record.Producer, txnID *string, records ...record.Record) error {
	encoding := record.Encoding{Producer: &from, Transactional: txnID != nil}
	batch, err := record.V2.AppendFrames(nil, records, encoding)
	require.NoError(t, err)

	partitions := []kmsg.ProduceRequestTopicPartition{{Records: batch}}
	q := &kmsg.ProduceRequest{TransactionID: txnID}
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}
	r, err := q.RequestWith(testContext(t), to)
	require.NoError(t, err)
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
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
		from := record.Producer{ID: producer, Epoch: epoch, BaseSequence: sequence}
		return sendSequenced(t, k.Broker(leader), from, &id)
	}

	c.Cut(leader, leader%3+1)
	c.Cut(leader, (leader+1)%3+1)
	require.ErrorIs(t, write(k, 0), kerr.NotEnoughReplicas)
	c.Heal()
	time.Sleep(5 * time.Second)
	return k, write
}
