package kafka_test

import (
	"crypto/rand"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/server"
)

// fetchCounter counts the bytes fetched from each broker.
type fetchCounter struct {
	mu    sync.Mutex
	bytes map[int32]int
}

var _ kgo.HookBrokerRead = (*fetchCounter)(nil)

// OnBrokerRead implements kgo.HookBrokerRead.
func (f *fetchCounter) OnBrokerRead(b kgo.BrokerMetadata, key int16, n int, _, _ time.Duration, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if key == 1 && err == nil {
		f.bytes[b.NodeID] += n
	}
}

func (f *fetchCounter) from(id int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.bytes[int32(id)]
}

// A consumer reads all records from the replica in its rack. It falls back to the leader if that replica is down or there is none.
func TestConsumerFetchesFromItsRack(t *testing.T) { synctest.Test(t, testConsumerFetchesFromItsRack) }

func testConsumerFetchesFromItsRack(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Configure: func(id int, c *server.Config) { c.Rack = fmt.Sprint("rack-", id) }})
	p := client(t, c)
	value := make([]byte, 1000)
	_, err := rand.Read(value) // random bytes, so that compression does not shrink the records
	require.NoError(t, err)
	write := func(n int) {
		for range n {
			require.NoError(t, p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: value}).FirstErr())
		}
	}
	write(50)
	leader := c.Leader("t", 0)
	near := leader%3 + 1
	require.Eventually(t, func() bool {
		a := c.Server(leader).Service().Image().Topic("t").Partitions[0]
		return len(a.ISR) == 3
	}, 20*time.Second, 5*time.Millisecond)

	count := &fetchCounter{bytes: map[int32]int{}}
	k := client(t, c, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Rack(fmt.Sprint("rack-", near)), kgo.WithHooks(count),
		kgo.RecheckPreferredReplicaInterval(time.Second)) // franz-go switches from a follower back to the leader only at this interval
	assert.Len(t, readAll(t, k, 50)[0], 50)
	write(50) // produce more records while the consumer is waiting on the follower
	assert.Len(t, readAll(t, k, 50)[0], 50)
	assert.Greater(t, count.from(near), 100*len(value), "from broker %d", near)
	assert.Less(t, count.from(leader), 10*len(value), "from the leader, %d", leader)

	c.Crash(near)
	write(50)
	assert.Len(t, readAll(t, k, 50)[0], 50, "fallback to the leader")
	assert.Greater(t, count.from(leader), 50*len(value))

	other := &fetchCounter{bytes: map[int32]int{}}
	far := client(t, c, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Rack("elsewhere"), kgo.WithHooks(other))
	assert.Len(t, readAll(t, far, 150)[0], 150)
	assert.Greater(t, other.from(c.Leader("t", 0)), 150*len(value))
}

// A follower serves only records below its high watermark. A consumer that is ahead of a lagging follower must not get
// OFFSET_OUT_OF_RANGE.
func TestFollowerServesOnlyCommittedRecords(t *testing.T) {
	synctest.Test(t, testFollowerServesOnlyCommittedRecords)
}

func testFollowerServesOnlyCommittedRecords(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Configure: func(id int, c *server.Config) {
		c.Rack = fmt.Sprint("rack-", id)
		c.LagTimeout = time.Minute // keep the lagging follower in the ISR
	}})
	p := client(t, c)
	require.NoError(t, p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr())
	leader := c.Leader("t", 0)
	near := leader%3 + 1
	require.Eventually(t, func() bool { return len(c.Server(leader).Service().Image().Topic("t").Partitions[0].ISR) == 3 }, 20*time.Second, 5*time.Millisecond)
	k := client(t, c, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Rack(fmt.Sprint("rack-", near)))
	assert.Len(t, readAll(t, k, 1)[0], 1)
	for range 20 {
		require.NoError(t, p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr())
	}
	got := readAll(t, k, 20)[0]
	assert.Len(t, got, 20)
}
