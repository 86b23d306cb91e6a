package kafkatest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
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

func client(t *testing.T, c *kafkatest.Cluster, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	k, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Addrs()...), kgo.AllowAutoTopicCreation(), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.MetadataMinAge(20 * time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.AlwaysRetryEOF(), kgo.Dialer(c.Dial),
		kgo.RequestRetries(1000),   // the default, with this backoff, runs out before a failover is over
		kgo.DisableFetchSessions(), // avoids a data race in franz-go between Close and an active fetch session
	}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(k.Close)
	return k
}

func readAll(t *testing.T, k *kgo.Client, n int) map[int32][]string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	out := map[int32][]string{}
	for got := 0; got < n; {
		f := k.PollFetches(ctx)
		require.NoError(t, ctx.Err(), "received %d of %d records", got, n)
		f.EachRecord(func(r *kgo.Record) {
			got++
			out[r.Partition] = append(out[r.Partition], string(r.Value))
		})
	}
	return out
}

// A Kafka client produces while each broker crashes in turn. Every acknowledged record is stored once and in order.
func TestEachRecordOnceThroughCrashes(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Partitions: 2})
	p := client(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	var mu sync.Mutex
	acknowledged := map[int32][]string{}
	stop := make(chan struct{})
	var writers sync.WaitGroup
	for partition := range int32(2) {
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				v := fmt.Sprint(i)
				r := p.ProduceSync(t.Context(), &kgo.Record{Topic: "flights", Partition: partition, Value: []byte(v)})
				if !assert.NoError(t, r.FirstErr()) {
					return
				}
				mu.Lock()
				acknowledged[partition] = append(acknowledged[partition], v)
				mu.Unlock()
			}
		})
	}
	written := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged[0]) + len(acknowledged[1])
	}
	for _, id := range []int{1, 2, 3} {
		before := written()
		require.Eventually(t, func() bool { return written() > before+50 }, 30*time.Second, 5*time.Millisecond)
		c.Crash(id)
		before = written()
		require.Eventually(t, func() bool { return written() > before+50 }, 30*time.Second, 5*time.Millisecond, "writes continue without broker %d", id)
		c.Restart(id)
		require.Eventually(t, func() bool {
			for _, o := range []int{1, 2, 3} {
				topic := c.Server(o).Service().Image().Topic("flights")
				if topic == nil || len(topic.Partitions[0].ISR) < 3 || len(topic.Partitions[1].ISR) < 3 {
					return false
				}
			}
			return true
		}, 30*time.Second, 10*time.Millisecond, "broker %d is in sync again", id)
	}
	close(stop)
	writers.Wait()
	got := readAll(t, client(t, c, kgo.ConsumeTopics("flights")), written())
	assert.Equal(t, acknowledged, got)
}

// When the leader's disk fills up, leadership moves and the client recovers.
func TestAFullDisk(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	p := client(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr())
	leader := c.Leader("t", 0)
	c.FailDisk(leader, syscall.ENOSPC)
	require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("b")}).FirstErr(), "another broker leads")
	assert.NotEqual(t, leader, c.Leader("t", 0))
	c.FailDisk(leader, nil)
	assert.Equal(t, []string{"a", "b"}, readAll(t, client(t, c, kgo.ConsumeTopics("t")), 2)[0])
}

// An offline broker refuses connections. If it accepted and closed them, franz-go would fail records,
// and kafka-go would never try the next address.
func TestOfflineBrokerClosesItsKafkaPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{
			Brokers: 3, InMemory: true, Topics: map[string]int{"t": 3},
		})
		address := c.Addrs()[0]
		conn, err := c.Dial(t.Context(), "tcp", address)
		require.NoError(t, err)
		defer conn.Close()

		c.FailDisk(1, syscall.EIO)
		require.NoError(t, conn.SetReadDeadline(time.Now().Add(8*time.Second)))
		_, err = conn.Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
		_, err = c.Dial(t.Context(), "tcp", address)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)

		c.FailDisk(1, nil)
		time.Sleep(10 * time.Second)
		p := client(t, c, kgo.Dialer(c.Dial), kgo.SeedBrokers(address))
		r := &kgo.Record{Topic: "t", Value: []byte("a")}
		require.NoError(t, p.ProduceSync(t.Context(), r).FirstErr())
	})
}

// A leader isolated by a network partition acknowledges no unreplicated records.
func TestPartitionedLeader(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	p := client(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr())
	leader := c.Leader("t", 0)
	for id := 1; id <= 3; id++ {
		if id != leader {
			c.Cut(leader, id)
		}
	}
	acknowledged := []string{"a"}
	for i := range 20 {
		short, stop := context.WithTimeout(ctx, 300*time.Millisecond)
		v := fmt.Sprint(i)
		if err := p.ProduceSync(short, &kgo.Record{Topic: "t", Value: []byte(v)}).FirstErr(); err == nil {
			acknowledged = append(acknowledged, v)
		} else {
			require.True(t, errors.Is(err, context.DeadlineExceeded) || kerr.IsRetriable(err), err)
		}
		stop()
	}
	c.Heal()
	require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("end")}).FirstErr())
	seen := map[string]bool{}
	reader := client(t, c, kgo.ConsumeTopics("t"))
	for !seen["end"] {
		f := reader.PollFetches(ctx)
		require.NoError(t, ctx.Err())
		f.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
	}
	for _, v := range acknowledged {
		assert.True(t, seen[v], "%s was acknowledged", v)
	}
}

// A broker accepts requests as soon as Start returns.
func TestBrokerIsReadyAfterStart(t *testing.T) {
	began := time.Now()
	c := kafkatest.Start(t, kafkatest.Options{})
	require.NoError(t, client(t, c).Ping(t.Context()))
	t.Logf("one broker was up and answered after %s", time.Since(began))
}

// Concurrent requests share franz-go's rotation through the brokers, so one of them can pick a stopped broker twice.
func TestRequestsAvoidStoppedBroker(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	k := client(t, c, kgo.RetryBackoffFn(func(int) time.Duration { return 0 }))
	require.NoError(t, k.Ping(t.Context()))
	c.Crash(1)
	_, err := c.Dial(t.Context(), "tcp", c.Addrs()[0])
	require.ErrorIs(t, err, syscall.ECONNREFUSED)
	require.ErrorContains(t, err, c.Addrs()[0])
	require.True(t, kgo.IsRetryableBrokerErr(err))
	var requests sync.WaitGroup
	for range 8 {
		requests.Go(func() {
			for range 50 {
				_, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), k)
				assert.NoError(t, err)
			}
		})
	}
	requests.Wait()
}
