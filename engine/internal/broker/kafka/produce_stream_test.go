package kafka_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/admission"
	"logbook/engine/internal/broker/kafka"
	"logbook/engine/record"
)

// largeRequest returns a request with one batch of the given size for each partition.
func largeRequest(t *testing.T, topic string, partitions, size int) *kmsg.ProduceRequest {
	q := kmsg.NewPtrProduceRequest()
	q.Acks = -1
	qt := kmsg.NewProduceRequestTopic()
	qt.Topic = topic
	for i := range int32(partitions) {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = i, frame(t, bytes.Repeat([]byte{byte('a' + i%26)}, size))
		qt.Partitions = append(qt.Partitions, p)
	}
	q.Topics = append(q.Topics, qt)
	return q
}

func frame(t *testing.T, value []byte) []byte {
	b, err := record.V2.AppendFrames(nil, []record.Record{{Value: value, Timestamp: time.UnixMilli(1e12)}}, record.Encoding{})
	require.NoError(t, err)
	return b
}

// awaitWritable auto-creates a topic and waits until it accepts records.
func (b *broker) awaitWritable(topic string) {
	b.t.Helper()
	require.Eventually(b.t, func() bool {
		m := kmsg.NewPtrMetadataRequest()
		mt := kmsg.NewMetadataRequestTopic()
		mt.Topic = new(topic)
		m.Topics, m.AllowAutoTopicCreation = append(m.Topics, mt), true
		b.roundTrip(m, 4)
		return b.roundTrip(largeRequest(b.t, topic, 1, 1), 3).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
	}, 10*time.Second, 10*time.Millisecond)
}

// A large Produce request, which the broker decodes incrementally, gets the same per-batch results as a small one in
// every API version.
func TestStreamedProduce(t *testing.T) {
	b := start(t, func(c *kafka.Config) { c.Partitions = 8 })
	b.awaitWritable("t")
	for version := int16(3); version <= 11; version++ {
		q := largeRequest(t, "t", 8, 400_000)
		q.Topics[0].Partitions[3].Partition = 99
		q.Topics[0].Partitions[5].Records = []byte("no batch")
		q.Topics[0].Partitions[6].UnknownTags.Set(7, []byte("of a later version"))
		q.Topics[0].UnknownTags.Set(9, nil)
		no := kmsg.NewProduceRequestTopic()
		no.Topic, no.Partitions = "no/topic", []kmsg.ProduceRequestTopicPartition{{Records: []byte{}}}
		q.Topics = append(q.Topics, no)
		r := b.roundTrip(q, version).(*kmsg.ProduceResponse)
		require.Len(t, r.Topics, 2, "version %d", version)
		require.Len(t, r.Topics[0].Partitions, 8)
		small := largeRequest(t, "t", 1, 1)
		small.Topics[0].Partitions[0].Records = []byte("no batch")
		noBatch := b.roundTrip(small, version).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
		for i, p := range r.Topics[0].Partitions {
			want := map[int]int16{3: kerr.UnknownTopicOrPartition.Code, 5: noBatch}[i]
			assert.Equal(t, want, p.ErrorCode, "version %d, index %d: %v", version, i, kerr.ErrorForCode(p.ErrorCode))
			assert.Equal(t, q.Topics[0].Partitions[i].Partition, p.Partition)
		}
		assert.Equal(t, "no/topic", r.Topics[1].Topic)
		assert.NotZero(t, r.Topics[1].Partitions[0].ErrorCode)
	}
	got := readAll(t, b.client(kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())), 1+6*9)
	for i, want := range []int{10, 9, 9, 0, 9, 0, 9, 9} {
		require.Len(t, got[int32(i)], want, "partition %d", i)
		if want > 0 {
			assert.Equal(t, string(bytes.Repeat([]byte{byte('a' + i)}, 400_000)), got[int32(i)][want-1])
		}
	}
}

// Concurrent requests that together exceed the memory budget all succeed without reconnecting.
func TestLargeProduceRequestsShareLittleMemory(t *testing.T) {
	const size, partitions, requests = 32 << 20, 50, 3
	memory := admission.NewMemory(size)
	b := start(t, func(c *kafka.Config) { c.Partitions, c.Memory = partitions, memory })
	b.awaitWritable("t")
	request := kmsg.NewRequestFormatter().AppendRequest(nil, withVersion(largeRequest(t, "t", partitions, 400_000), 9), 1)
	var all sync.WaitGroup
	for range requests {
		all.Go(func() {
			nc, err := net.Dial("tcp", b.address)
			if !assert.NoError(t, err) {
				return
			}
			defer nc.Close()
			_ = nc.SetDeadline(time.Now().Add(time.Minute))
			_, err = nc.Write(request)
			assert.NoError(t, err)
			_, err = io.ReadFull(nc, make([]byte, 4))
			assert.NoError(t, err, "reading the response")
		})
	}
	all.Wait()
	c := b.client(kgo.ConsumeTopics("t"), kgo.DisableFetchSessions(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	assert.Equal(t, 1+requests*partitions, count(readAll(t, c, 1+requests*partitions)))
	c.Close()
	assert.Eventually(t, func() bool { return memory.Free() == size }, 10*time.Second, time.Millisecond, "%d bytes are free", memory.Free())
}

func withVersion(q *kmsg.ProduceRequest, version int16) *kmsg.ProduceRequest {
	q.Version = version
	return q
}

func count(values map[int32][]string) (n int) {
	for _, v := range values {
		n += len(v)
	}
	return n
}

// A truncated or malformed request closes its connection and releases its memory.
func TestBrokenLargeProduceRequests(t *testing.T) {
	const size = 64 << 20
	memory := admission.NewMemory(size)
	b := start(t, func(c *kafka.Config) { c.Partitions, c.Memory = 6, memory })
	b.awaitWritable("t")
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 60 {
		version := int16(3 + i%9)
		q := largeRequest(t, "t", 6, 400_000)
		request := kmsg.NewRequestFormatter(kmsg.FormatterClientID("c"+strconv.Itoa(i))).AppendRequest(nil, withVersion(q, version), 1)
		if i%2 == 0 {
			request = request[:rng.IntN(len(request))]
		} else { // corrupt one byte, either near the start of the request or just before a batch
			at := 4 + rng.IntN(40)
			if i%4 == 1 {
				at = bytes.Index(request, q.Topics[0].Partitions[rng.IntN(6)].Records) - 1 - rng.IntN(8)
			}
			request[at] ^= byte(1 + rng.IntN(255))
		}
		nc, err := net.Dial("tcp", b.address)
		require.NoError(t, err)
		_, _ = nc.Write(request)
		_ = nc.(*net.TCPConn).CloseWrite()
		_ = nc.SetReadDeadline(time.Now().Add(20 * time.Second))
		reply, err := io.ReadAll(nc)
		if len(reply) >= 4 && err == nil {
			assert.Equal(t, len(reply)-4, int(binary.BigEndian.Uint32(reply)), "the response is complete")
		}
		nc.Close()
	}
	assert.Eventually(t, func() bool { return memory.Free() == size }, 10*time.Second, time.Millisecond, "%d bytes are free", memory.Free())
	b.awaitWritable("t")
}
