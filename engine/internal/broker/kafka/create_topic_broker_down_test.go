package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// While a broker is down, a topic with one replica can be recreated and given more partitions. Its records stay
// readable after the broker returns.
func TestCreateUnreplicatedTopicWhileABrokerIsDown(t *testing.T) {
	synctest.Test(t, testCreateUnreplicatedTopicWhileABrokerIsDown)
}

func testCreateUnreplicatedTopicWhileABrokerIsDown(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Topics: map[string]int{"t": 3}})
	c.Produce("t", "deleted")
	c.Crash(3)
	require.Eventually(t, func() bool {
		return !c.Server(1).Service().Image().Usable(3) && !c.Server(2).Service().Image().Usable(3)
	}, time.Minute, 10*time.Millisecond)

	admin, err := kadm.NewOptClient(kgo.SeedBrokers(c.Addrs()[:2]...), kgo.Dialer(c.Dial))
	require.NoError(t, err)
	defer admin.Close()
	awaitPartitions := func(n int) {
		require.Eventually(t, func() bool {
			for id := 1; id <= 2; id++ {
				if topic := c.Server(id).Service().Image().Topic("t"); topic == nil && n > 0 || topic != nil && len(topic.Partitions) != n {
					return false
				}
			}
			return true
		}, time.Minute, 10*time.Millisecond)
	}
	_, err = admin.DeleteTopic(testContext(t), "t")
	require.NoError(t, err)
	awaitPartitions(0)
	_, err = admin.CreateTopic(testContext(t), 3, 1, nil, "t")
	require.NoError(t, err)
	awaitPartitions(3)
	grown, err := admin.UpdatePartitions(testContext(t), 6, "t")
	require.NoError(t, err)
	require.NoError(t, grown.Error())
	awaitPartitions(6)
	for p := range 6 {
		assert.Contains(t, []int{1, 2}, c.Leader("t", p))
	}

	values := []string{"a", "b", "c", "d", "e", "f"}
	c.Produce("t", values...)
	c.Restart(3)
	assert.ElementsMatch(t, values, c.Values("t"))
}
