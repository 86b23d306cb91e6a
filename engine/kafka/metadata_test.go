package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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

// A broker that starts without a majority must not delay every new connection.
func TestLoneBrokerAnswersPromptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		for id := 1; id <= 3; id++ {
			c.Crash(id)
		}
		c.Restart(1)
		latency := func(q kmsg.Request) time.Duration {
			began := time.Now()
			_, err := client(t, c, kgo.SeedBrokers(c.Addrs()[0])).SeedBrokers()[0].Request(testContext(t), q)
			require.NoError(t, err)
			return time.Since(began)
		}

		assert.Less(t, latency(kmsg.NewPtrApiVersionsRequest()), 100*time.Millisecond)
		time.Sleep(2 * time.Second)
		assert.Less(t, latency(kmsg.NewPtrDescribeClusterRequest()), 100*time.Millisecond)
	})
}
