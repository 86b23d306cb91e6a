package kafka_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client that pipelines many requests without reading gets all responses in order, and does not block other clients.
func TestPipeliningWithSlowReader(t *testing.T) {
	b := start(t, nil)
	const requests = 1500
	long := strings.Repeat("n", 249)
	ask := func(i int) (kmsg.Request, kmsg.Response) {
		switch i % 3 {
		case 0: // a request for 120 topics, which gets a large response
			q := kmsg.NewPtrProduceRequest()
			q.Version, q.Acks, q.TimeoutMillis = 9, -1, 10_000
			for k := range 120 {
				rt, rp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
				rt.Topic, rp.Partition, rp.Records = fmt.Sprintf("%s%d", long[:240], k), 99, encodeBatch(t, -1, -1, -1, "v")
				rt.Partitions = append(rt.Partitions, rp)
				q.Topics = append(q.Topics, rt)
			}
			return q, q.ResponseKind()
		case 1:
			q := kmsg.NewPtrProduceRequest()
			q.Version, q.Acks, q.TimeoutMillis = 9, -1, 10_000
			rt, rp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
			rt.Topic, rp.Records = "t", encodeBatch(t, -1, -1, -1, fmt.Sprint("late ", i))
			rt.Partitions = append(rt.Partitions, rp)
			q.Topics = append(q.Topics, rt)
			return q, q.ResponseKind()
		default:
			q := kmsg.NewPtrFindCoordinatorRequest()
			q.Version, q.CoordinatorKey = 3, long
			return q, q.ResponseKind()
		}
	}
	other := b.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce := func(value string) {
		require.NoError(t, other.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr())
	}
	produce("first")

	nc, err := net.Dial("tcp", b.address)
	require.NoError(t, err)
	defer nc.Close()
	require.NoError(t, nc.(*net.TCPConn).SetReadBuffer(64<<10))
	sent := make(chan error, 1)
	var written atomic.Int64
	go func() {
		f := kmsg.NewRequestFormatter(kmsg.FormatterClientID("late"))
		for i := range requests {
			q, _ := ask(i)
			if _, err := nc.Write(f.AppendRequest(nil, q, int32(i))); err != nil {
				sent <- err
				return
			}
			written.Add(1)
		}
		sent <- nil
	}()
	for before := int64(-1); before < written.Load(); { // wait until backpressure stops the broker from reading
		before = written.Load()
		for range 100 {
			require.NoError(t, other.Ping(testContext(t)))
		}
	}
	require.Less(t, written.Load(), int64(requests))
	for i := range 50 {
		produce(fmt.Sprint("meanwhile ", i))
	}
	for i := range requests {
		require.NoError(t, nc.SetReadDeadline(time.Now().Add(time.Minute)))
		head := make([]byte, 8)
		_, err := io.ReadFull(nc, head)
		require.NoError(t, err, "reply %d", i)
		require.EqualValues(t, i, binary.BigEndian.Uint32(head[4:]))
		body := make([]byte, binary.BigEndian.Uint32(head)-4)
		_, err = io.ReadFull(nc, body)
		require.NoError(t, err)
		q, r := ask(i)
		r.SetVersion(q.GetVersion())
		require.NoError(t, r.ReadFrom(body[1:]), "reply %d", i) // skip the header's tagged fields
		if p, ok := r.(*kmsg.ProduceResponse); ok && i%3 == 0 {
			assert.Len(t, p.Topics, 120)
		}
	}
	require.NoError(t, <-sent)
}
