package kafka_test

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	native "logbook/engine/client"
	"logbook/engine/kafkatest"
)

// A client must not learn from a starting broker that the cluster has no other brokers, or that a
// topic has fewer partitions.
func TestStartingBrokerCatchesUpBeforeItAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		c.CreateTopic("t", 1, nil)
		c.Stop(3)
		_, err := kadm.NewClient(client(t, c)).UpdatePartitions(testContext(t), 2, "t")
		require.NoError(t, err)
		c.Slow(10 * time.Millisecond)
		c.Restart(3)

		q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
		k := client(t, c, kgo.SeedBrokers(c.Addrs()[2]))
		r, err := q.RequestWith(testContext(t), k.SeedBrokers()[0])
		require.NoError(t, err)

		assert.Len(t, r.Brokers, 3)
		assert.Len(t, r.Topics[0].Partitions, 2)
	})
}

// KafkaJS, aiokafka and sarama give up if the only broker that listens resets their connections.
func TestFirstBrokerHoldsARequestUntilTheOthersStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Topics: map[string]int{"t": 2}})
		for id := 1; id <= 3; id++ {
			c.Crash(id)
		}
		c.Restart(1)
		k := client(t, c, kgo.SeedBrokers(c.Addrs()[0]), kgo.RequestTimeoutOverhead(30*time.Second))
		time.AfterFunc(15*time.Second, func() {
			c.Restart(2)
			c.Restart(3)
		})

		q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
		r, err := q.RequestWith(t.Context(), k.SeedBrokers()[0])
		require.NoError(t, err)
		assert.Len(t, r.Topics[0].Partitions, 2)
	})
}

// The topic has grown since the broker stopped, so its answer would send keys to wrong partitions.
func TestBrokerThatCannotCatchUpDescribesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		c.CreateTopic("t", 1, nil)
		c.Stop(3)
		_, err := kadm.NewClient(client(t, c)).UpdatePartitions(testContext(t), 6, "t")
		require.NoError(t, err)
		c.Cut(3, 1)
		c.Cut(3, 2)
		c.Restart(3)
		ask := func(q kmsg.Request) (kmsg.Response, error) {
			return client(t, c, kgo.SeedBrokers(c.Addrs()[2])).SeedBrokers()[0].Request(testContext(t), q)
		}

		began := time.Now()
		_, err = ask(kmsg.NewPtrApiVersionsRequest())
		require.NoError(t, err)
		assert.Less(t, time.Since(began), 100*time.Millisecond)

		for _, q := range []kmsg.Request{
			&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}},
			&kmsg.MetadataRequest{}, &kmsg.DescribeClusterRequest{}, &kmsg.DescribeTopicPartitionsRequest{},
			&kmsg.DescribeConfigsRequest{}, &kmsg.ListGroupsRequest{}, &kmsg.ListTransactionsRequest{},
		} {
			_, err := ask(q)
			require.Error(t, err, kmsg.NameForKey(q.Key()))
		}

		own, err := native.New(native.Options{Brokers: []string{c.Server(3).Address()}, Dial: c.Server(3).Inside("")})
		require.NoError(t, err)
		defer own.Close()
		_, err = own.Metadata(testContext(t), "t")
		require.ErrorContains(t, err, "not registered with a controller")

		// A client that knows other brokers gets their answer.
		topics, err := kadm.NewClient(client(t, c)).ListTopics(testContext(t), "t")
		require.NoError(t, err)
		assert.Len(t, topics["t"].Partitions, 6)
	})
}

func TestIncompleteListsFail(t *testing.T) {
	for name, crashed := range map[string][]int{"no controller": {2, 3}, "a lost coordinator": {3}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
				k := client(t, c, kgo.SeedBrokers(c.Addrs()[0]))
				require.NoError(t, kadm.NewClient(k).FindGroupCoordinators(testContext(t), "g").Error())
				time.Sleep(time.Second)
				moved, err := kadm.NewClient(k).AlterPartitionAssignments(testContext(t),
					kadm.AlterPartitionAssignmentsReq{"__consumer_offsets": {0: {3}}})
				require.NoError(t, cmp.Or(err, moved.Error()))
				time.Sleep(5 * time.Second)
				codes := func() []error {
					groups, err := kmsg.NewPtrListGroupsRequest().RequestWith(testContext(t), k.SeedBrokers()[0])
					require.NoError(t, err)
					transactions, err := kmsg.NewPtrListTransactionsRequest().RequestWith(testContext(t), k.SeedBrokers()[0])
					require.NoError(t, err)
					return []error{kerr.ErrorForCode(groups.ErrorCode), kerr.ErrorForCode(transactions.ErrorCode)}
				}
				require.Equal(t, []error{nil, nil}, codes())

				for _, id := range crashed {
					c.Crash(id)
				}
				time.Sleep(10 * time.Second)

				assert.Equal(t, []error{kerr.CoordinatorLoadInProgress, kerr.CoordinatorLoadInProgress}, codes())
			})
		})
	}
}
