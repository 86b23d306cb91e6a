package kafka_test

import (
	"context"
	"encoding/binary"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// Leadership errors include the current leader and its address (KIP-951).
func TestLeaderHints(t *testing.T) { synctest.Test(t, testLeaderHints) }

func testLeaderHints(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
	k := client(t, c)
	require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
	first := c.Leader("t", 0)
	c.Crash(first) // crashing the leader forces an election, which raises the leader epoch
	c.Restart(first)
	require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
	leader := c.Leader("t", 0)
	require.Eventually(t, func() bool { // wait until a follower's metadata shows the new leader
		heard, decided := c.Server(leader%3+1).Service().Image().Topic("t"), c.Server(leader).Service().Image().Topic("t")
		return heard != nil && heard.Partitions[0].Leader == decided.Partitions[0].Leader && heard.Partitions[0].LeaderEpoch == decided.Partitions[0].LeaderEpoch
	}, 20*time.Second, 5*time.Millisecond)
	topic := c.Server(leader).Service().Image().Topic("t")
	epoch := topic.Partitions[0].LeaderEpoch
	other := k.Broker(leader%3 + 1)
	at := func(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

	p := kmsg.NewPtrProduceRequest()
	p.Acks, p.TimeoutMillis = -1, 1000
	pt := kmsg.NewProduceRequestTopic()
	pt.Topic = "t"
	pt.Partitions = append(pt.Partitions, kmsg.NewProduceRequestTopicPartition())
	pt.Partitions[0].Records = fetchFirstBatch(t, c, leader)
	p.Topics = append(p.Topics, pt)
	r, err := other.Request(t.Context(), p)
	require.NoError(t, err)
	produced := r.(*kmsg.ProduceResponse)
	refused := produced.Topics[0].Partitions[0]
	assert.Equal(t, kerr.NotLeaderForPartition.Code, refused.ErrorCode)
	assert.Equal(t, int32(leader), refused.CurrentLeader.LeaderID)
	assert.Equal(t, epoch, refused.CurrentLeader.LeaderEpoch)
	require.Len(t, produced.Brokers, 1)
	assert.Equal(t, int32(leader), produced.Brokers[0].NodeID)
	assert.Equal(t, c.Addrs()[leader-1], at(produced.Brokers[0].Host, produced.Brokers[0].Port))

	f := kmsg.NewPtrFetchRequest()
	f.MaxBytes = 1 << 20
	ft := kmsg.NewFetchRequestTopic()
	ft.Topic, ft.TopicID = "t", topic.ID
	ft.Partitions = append(ft.Partitions, kmsg.NewFetchRequestTopicPartition())
	ft.Partitions[0].PartitionMaxBytes, ft.Partitions[0].CurrentLeaderEpoch = 1<<20, epoch-1
	f.Topics = append(f.Topics, ft)
	r, err = k.Broker(leader).Request(t.Context(), f)
	require.NoError(t, err)
	fetched := r.(*kmsg.FetchResponse)
	require.Len(t, fetched.Topics, 1)
	old := fetched.Topics[0].Partitions[0]
	assert.Equal(t, kerr.FencedLeaderEpoch.Code, old.ErrorCode)
	assert.Equal(t, int32(leader), old.CurrentLeader.LeaderID)
	assert.Equal(t, epoch, old.CurrentLeader.LeaderEpoch)
	require.Len(t, fetched.Brokers, 1)
	assert.Equal(t, c.Addrs()[leader-1], at(fetched.Brokers[0].Host, fetched.Brokers[0].Port))
}

// Metadata responses omit dead brokers, because Java's admin client contacts every listed broker and fails if one is
// down.
func TestMetadataOmitsDeadBrokers(t *testing.T) { synctest.Test(t, testMetadataOmitsDeadBrokers) }

func testMetadataOmitsDeadBrokers(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
	k := client(t, c)
	named := func() (metadata, cluster []int32) {
		r, err := k.Broker(1).Request(t.Context(), kmsg.NewPtrMetadataRequest())
		require.NoError(t, err)
		for _, b := range r.(*kmsg.MetadataResponse).Brokers {
			metadata = append(metadata, b.NodeID)
		}
		r, err = k.Broker(1).Request(t.Context(), kmsg.NewPtrDescribeClusterRequest())
		require.NoError(t, err)
		for _, b := range r.(*kmsg.DescribeClusterResponse).Brokers {
			cluster = append(cluster, b.NodeID)
		}
		return metadata, cluster
	}
	is := func(want ...int32) {
		t.Helper()
		require.Eventually(t, func() bool {
			a, b := named()
			return slices.Equal(a, want) && slices.Equal(b, want)
		}, 20*time.Second, 10*time.Millisecond)
	}
	is(1, 2, 3)
	c.Crash(3)
	is(1, 2)
	// With both peers down, broker 1 cannot tell whether they crashed or its own network failed. Its Metadata response
	// therefore lists all three brokers again.
	c.Crash(2)
	is(1, 2, 3)
	c.Restart(2)
	is(1, 2)
}

// fetchFirstBatch returns the first batch stored on the leader.
func fetchFirstBatch(t *testing.T, c *kafkatest.Cluster, leader int) []byte {
	t.Helper()
	k := client(t, c)
	f := kmsg.NewPtrFetchRequest()
	f.MaxBytes = 1 << 20
	ft := kmsg.NewFetchRequestTopic()
	ft.Topic, ft.TopicID = "t", c.Server(leader).Service().Image().Topic("t").ID
	ft.Partitions = append(ft.Partitions, kmsg.NewFetchRequestTopicPartition())
	ft.Partitions[0].PartitionMaxBytes, ft.Partitions[0].CurrentLeaderEpoch = 1<<20, -1
	f.Topics = append(f.Topics, ft)
	r, err := k.Broker(leader).Request(t.Context(), f)
	require.NoError(t, err)
	batch := r.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
	require.NotEmpty(t, batch)
	return batch[:12+binary.BigEndian.Uint32(batch[8:])] // keep only the first batch, because Produce takes one per partition
}

// lostResponses counts the produce requests that got no response.
type lostResponses struct{ n atomic.Int64 }

func (u *lostResponses) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if kmsg.Key(key) == kmsg.Produce && err != nil {
		u.n.Add(1)
	}
}

func (u *lostResponses) OnBrokerWrite(b kgo.BrokerMetadata, key int16, n int, wait, took time.Duration, err error) {
	u.OnBrokerRead(b, key, n, wait, took, err)
}

// distantConn delays each write, as a long network path does.
type distantConn struct {
	net.Conn
	latency time.Duration
}

func (c distantConn) Write(p []byte) (int, error) {
	time.Sleep(c.latency)
	return c.Conn.Write(p)
}

func TestGracefulShutdownRespondsToEveryProduce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		lost := &lostResponses{}
		k := client(t, c)
		require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
		image := func() bool {
			i := c.Server(1).Service().Image()
			return i.Usable(1) && i.Usable(2) && i.Usable(3) && len(i.Topic("t").Partitions[0].ISR) > 1
		}
		require.Eventually(t, image, 20*time.Second, 5*time.Millisecond)
		c.Slow(5 * time.Millisecond) // keeps the writers' requests in flight
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		for i := range 8 {
			k := client(t, c, kgo.WithHooks(lost), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := c.Dial(ctx, network, address)
				return distantConn{conn, time.Duration(i) * 20 * time.Millisecond}, err
			}))
			require.NoError(t, k.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
			writers.Go(func() {
				for ctx.Err() == nil {
					assert.NoError(t, k.ProduceSync(context.Background(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
					time.Sleep(time.Millisecond)
				}
			})
		}
		c.Stop(c.Leader("t", 0))
		require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
		stop()
		writers.Wait()
		assert.Zero(t, lost.n.Load())
	})
}
