package kafka_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// With acks=0, closing the connection is the only way to report an error.
func TestFailedAcksZeroProduceClosesConnection(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: []byte("x")}).FirstErr())
	for topic, taken := range map[string]bool{"t": true, "led.elsewhere": false} {
		nc, err := net.Dial("tcp", b.address)
		require.NoError(t, err)
		q := kmsg.NewPtrProduceRequest()
		q.Version, q.TimeoutMillis = 9, 1000
		qt, qp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
		qt.Topic, qp.Records = topic, encodeBatch(t, 1000, 0, 0, "y")
		qt.Partitions = append(qt.Partitions, qp)
		q.Topics = append(q.Topics, qt)
		// A second request shows whether the connection is still open.
		alive := kmsg.NewPtrApiVersionsRequest()
		f := kmsg.NewRequestFormatter()
		_, err = nc.Write(append(f.AppendRequest(nil, q, 1), f.AppendRequest(nil, alive, 2)...))
		require.NoError(t, err)
		_ = nc.SetReadDeadline(time.Now().Add(10 * time.Second))
		_, err = io.ReadFull(nc, make([]byte, 4))
		if taken {
			assert.NoError(t, err, topic)
		} else {
			assert.Error(t, err, topic)
			assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, topic)
		}
		nc.Close()
	}
}

// Every codec works without the program importing a codec package.
func TestEveryCodec(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{})
	value := []byte(strings.Repeat("a value that gets smaller ", 100))
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		topic := fmt.Sprint("t", i)
		p := client(t, c, kgo.ProducerBatchCompression(codec), kgo.ConsumeTopics(topic))
		require.NoError(t, p.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr())
		assert.Equal(t, []string{string(value)}, readAll(t, p, 1)[0])
	}
}

// Keys, values, headers and timestamps survive every codec and a restart.
func TestRecordsRoundTrip(t *testing.T) {
	b := start(t, nil)
	at := time.UnixMilli(1_700_000_000_123)
	var want []string
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		c := b.client(kgo.ProducerBatchCompression(codec))
		v := fmt.Sprint("value ", i)
		want = append(want, v)
		r := &kgo.Record{
			Topic: "flights", Key: []byte("k"), Value: []byte(v), Timestamp: at, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "h", Value: nil}},
		}
		require.NoError(t, c.ProduceSync(testContext(t), r).FirstErr())
		assert.Equal(t, int64(i), r.Offset)
	}
	b.restart()
	c := b.client(kgo.ConsumeTopics("flights"))
	ctx := testContext(t)
	var got []string
	for len(got) < len(want) {
		f := c.PollFetches(ctx)
		require.NoError(t, f.Err())
		f.EachRecord(func(r *kgo.Record) {
			got = append(got, string(r.Value))
			assert.Equal(t, "k", string(r.Key))
			assert.True(t, at.Equal(r.Timestamp))
			assert.Len(t, r.Headers, 2)
			assert.Nil(t, r.Headers[1].Value)
		})
	}
	assert.Equal(t, want, got)
}

// A duplicate batch is stored once and gets its original offset, even after a restart. Sequence gaps and stale epochs are rejected.
func TestIdempotentProducer(t *testing.T) {
	b := start(t, nil)
	c := b.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Partition: 0}).FirstErr()) // creates the topic
	init := kmsg.NewPtrInitProducerIDRequest()
	r, err := init.RequestWith(testContext(t), c)
	require.NoError(t, err)
	require.Zero(t, r.ErrorCode)
	var produce func(sequence int32, epoch int16, values ...string) (int64, int16)
	produce = func(sequence int32, epoch int16, values ...string) (int64, int16) {
		q := kmsg.NewPtrProduceRequest()
		q.Version, q.Acks, q.TimeoutMillis = 9, -1, 5000
		topic := kmsg.NewProduceRequestTopic()
		topic.Topic = "t"
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = 1, encodeBatch(t, r.ProducerID, epoch, sequence, values...)
		topic.Partitions = append(topic.Partitions, p)
		q.Topics = append(q.Topics, topic)
		resp, err := c.Broker(1).Request(testContext(t), q)
		require.NoError(t, err)
		rp := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if rp.ErrorCode == kerr.NotLeaderForPartition.Code || rp.ErrorCode == kerr.LeaderNotAvailable.Code { // the broker is still starting
			time.Sleep(10 * time.Millisecond)
			return produce(sequence, epoch, values...)
		}
		return rp.BaseOffset, rp.ErrorCode
	}
	check := func(wantOffset int64, wantCode int16, sequence int32, epoch int16, values ...string) {
		t.Helper()
		offset, code := produce(sequence, epoch, values...)
		assert.Equal(t, []any{wantOffset, wantCode}, []any{offset, code})
	}
	check(0, 0, 0, 0, "a", "b")
	check(2, 0, 2, 0, "c")
	check(0, 0, 0, 0, "a", "b")
	check(2, 0, 2, 0, "c")
	check(-1, kerr.OutOfOrderSequenceNumber.Code, 4, 0, "e")
	b.restart()
	c = b.client()
	check(2, 0, 2, 0, "c")
	check(3, 0, 3, 0, "d")
	check(4, 0, 0, 1, "e") // a new producer epoch restarts the sequence numbers at 0
	check(-1, kerr.InvalidProducerEpoch.Code, 4, 0, "x")
	for i := range 7 {
		check(int64(5+i), 0, int32(1+i), 1, fmt.Sprint(i))
	}
	// Resending an older batch fails as out of order, because the broker remembers only a producer's last five batches.
	check(-1, kerr.OutOfOrderSequenceNumber.Code, 1, 1, "0")
	reader := b.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {1: kgo.NewOffset().AtStart()}}))
	assert.Equal(t, []string{"a", "b", "c", "d", "e", "0", "1", "2", "3", "4", "5", "6"}, read(t, reader, 12))
}

// compression.type recompresses batches regardless of the producer's codec.
func TestTopicCompression(t *testing.T) {
	b := start(t, nil)
	ctx := testContext(t)
	zstd := "zstd"
	_, err := kadm.NewClient(b.client()).CreateTopics(ctx, 1, 1, map[string]*string{"compression.type": &zstd}, "t")
	require.NoError(t, err)
	var want []string
	sent := 0
	for _, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		// franz-go producers are idempotent by default, so this also tests that recompression preserves sequence numbers.
		c := b.client(kgo.ProducerBatchCompression(codec))
		for i := range 3 {
			value := fmt.Sprintf("%d %s", i, strings.Repeat("x", 1000))
			require.NoError(t, c.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "h"}}}).FirstErr())
			want = append(want, value)
			sent += len(value)
		}
	}
	assert.Equal(t, want, read(t, b.client(kgo.ConsumeTopics("t")), len(want)))
	for _, size := range b.svc.Sizes() {
		assert.Less(t, size, int64(sent/3))
	}
}

func TestProducerIsToldTheStoredAppendTime(t *testing.T) {
	for _, codec := range []string{"producer", "uncompressed", "gzip", "snappy", "lz4"} {
		synctest.Test(t, func(t *testing.T) {
			b := startInMemory(t, nil)
			ctx := testContext(t)
			settings := map[string]*string{
				"message.timestamp.type": new("LogAppendTime"), "compression.type": &codec,
			}
			_, err := kadm.NewClient(b.client()).CreateTopic(ctx, 1, 1, settings, "t")
			require.NoError(t, err)
			synctest.Wait()

			now := time.Now().UnixMilli()
			q := kmsg.NewPtrProduceRequest()
			q.Acks = -1
			q.Topics = []kmsg.ProduceRequestTopic{{
				Topic:      "t",
				Partitions: []kmsg.ProduceRequestTopicPartition{{Records: encodeBatch(t, 7, 0, 0, "a")}},
			}}
			for _, attempt := range []string{"first attempt", "retry"} {
				r := b.roundTrip(q, 9).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
				require.Zero(t, r.ErrorCode)
				assert.Equal(t, now, r.LogAppendTime, "%s, %s", codec, attempt)
				time.Sleep(time.Second)
			}

			stored := b.client(kgo.ConsumeTopics("t")).PollFetches(ctx).Records()
			require.Len(t, stored, 1)
			assert.Equal(t, now, stored[0].Timestamp.UnixMilli(), codec)
		})
	}
}
