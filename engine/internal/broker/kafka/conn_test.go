package kafka_test

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/vfs"
)

// TransferTimeout applies to each chunk, so a slow client can take longer than that for a whole request or response.
func TestSlowClientIsNotDisconnected(t *testing.T) { synctest.Test(t, testSlowClient) }

func testSlowClient(t *testing.T) {
	const timeout = 300 * time.Millisecond
	b := startInMemory(t, func(c *kafka.Config) { c.Partitions, c.TransferTimeout = 4, timeout })
	b.roundTrip(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}, 1)
	time.Sleep(time.Second) // wait for the topic to be auto-created
	for i := range int32(4) {
		partitions := []kmsg.ProduceRequestTopicPartition{{Partition: i, Records: encodeBatch(t, -1, -1, -1, strings.Repeat("x", 900_000))}}
		r := b.roundTrip(&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}}, 7)
		require.Zero(t, r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.MaxBytes = 11, 32<<20
	qt := kmsg.NewFetchRequestTopic()
	qt.Topic = "t"
	for i := range int32(4) {
		qp := kmsg.NewFetchRequestTopicPartition()
		qp.Partition, qp.PartitionMaxBytes = i, 1<<20
		qt.Partitions = append(qt.Partitions, qp)
	}
	q.Topics = append(q.Topics, qt)
	request := kmsg.NewRequestFormatter(kmsg.FormatterClientID("slow")).AppendRequest(nil, q, 1)

	nc, err := b.dial()
	require.NoError(t, err)
	defer nc.Close()
	for _, piece := range [][]byte{request[:20], request[20:30], request[30:40], request[40:]} {
		_, err = nc.Write(piece)
		require.NoError(t, err)
		time.Sleep(timeout / 2)
	}
	began := time.Now()
	size := make([]byte, 4)
	_, err = io.ReadFull(nc, size)
	require.NoError(t, err)
	left := int64(binary.BigEndian.Uint32(size))
	require.Greater(t, left, int64(3_600_000))
	for left > 0 {
		n, err := io.CopyN(io.Discard, nc, min(left, 512<<10))
		require.NoError(t, err, "%d bytes are missing", left)
		left -= n
		time.Sleep(timeout / 2)
	}
	assert.Greater(t, time.Since(began), 2*timeout)
}

// A produce response is flushed immediately, even if a long poll is pipelined behind it.
func TestProduceResponseDoesNotWaitForLaterRequest(t *testing.T) {
	var hold atomic.Bool
	release := make(chan struct{})
	disk := vfs.NewMem()
	disk.After = func(op vfs.Op) {
		if hold.Load() && op.Kind == vfs.OpSync {
			<-release
		}
	}
	b := &broker{t: t, disk: disk}
	b.open("127.0.0.1:0")
	t.Cleanup(b.close)
	free := sync.OnceFunc(func() { hold.Store(false); close(release) })
	t.Cleanup(free)
	require.NoError(t, b.client().ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: []byte("first")}).FirstErr())

	// Send a produce request, and keep its fsync blocked until a long-polling fetch is queued behind it.
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks, q.TimeoutMillis = 7, -1, 10_000
	qt, qp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	qt.Topic, qp.Records = "t", encodeBatch(t, -1, -1, -1, "second")
	qt.Partitions = append(qt.Partitions, qp)
	q.Topics = append(q.Topics, qt)
	later := kmsg.NewPtrFetchRequest()
	later.Version, later.MaxWaitMillis, later.MinBytes, later.MaxBytes = 11, 60_000, 1<<20, 1<<20
	lt, lp := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	lp.Partition, lp.PartitionMaxBytes, lp.CurrentLeaderEpoch = 1, 1<<20, -1
	lt.Topic, lt.Partitions = "t", append(lt.Partitions, lp)
	later.Topics = append(later.Topics, lt)
	f := kmsg.NewRequestFormatter(kmsg.FormatterClientID("c"))
	fetches := b.front.Requests()["Fetch"]
	hold.Store(true)
	nc, err := net.Dial("tcp", b.address)
	require.NoError(t, err)
	defer nc.Close()
	_, err = nc.Write(append(f.AppendRequest(nil, q, 10), f.AppendRequest(nil, later, 11)...))
	require.NoError(t, err)
	require.Eventually(t, func() bool { return b.front.Requests()["Fetch"] > fetches }, 10*time.Second, time.Millisecond)
	free()
	require.NoError(t, nc.SetReadDeadline(time.Now().Add(10*time.Second)))
	head := make([]byte, 8)
	_, err = io.ReadFull(nc, head)
	require.NoError(t, err)
	assert.EqualValues(t, 10, binary.BigEndian.Uint32(head[4:]))
}
