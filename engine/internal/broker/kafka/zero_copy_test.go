package kafka_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/vfs"
)

// Fetched records arrive intact with and without sendfile, across segment boundaries and with mixed partition sizes.
func TestFetchFromFiles(t *testing.T) {
	b := &broker{t: t, disk: vfs.NewMem(), dir: t.TempDir()}
	b.open("127.0.0.1:0")
	t.Cleanup(b.close)
	c := b.client(kgo.ConsumeTopics("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.FetchMaxWait(100e6))
	random := rand.NewChaCha8([32]byte{})
	sent := [2][][]byte{}
	for i := range 300 {
		r := &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: make([]byte, 10+i%2*20_000)}
		_, _ = random.Read(r.Value) // cannot fail
		require.NoError(t, c.ProduceSync(testContext(t), r).FirstErr())
		sent[r.Partition] = append(sent[r.Partition], r.Value)
	}
	for range 300 {
		rs := c.PollRecords(testContext(t), 1)
		require.NoError(t, rs.Err())
		for _, r := range rs.Records() {
			want := sent[r.Partition]
			require.Less(t, int(r.Offset), len(want))
			assert.True(t, bytes.Equal(want[r.Offset], r.Value), "partition %d, offset %d", r.Partition, r.Offset)
		}
	}
}

// Request buffers are not recycled while in use, whether a request has one large batch or many small ones.
func TestBufferReuseDoesNotCorruptRecords(t *testing.T) {
	const producers, each, partitions = 4, 30, 12
	b := start(t, func(c *kafka.Config) { c.Partitions = partitions })
	value := func(seed uint64, size int) []byte {
		v := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16), 1}).Read(v) // cannot fail
		return v
	}
	sent := 0
	var all errgroup.Group
	for p := range producers {
		c := b.client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5*time.Millisecond))
		size, together := 300_000, 1
		if p%2 == 1 {
			size, together = 30_000, partitions
		}
		sent += each * together
		all.Go(func() error {
			for i := range each {
				var rs []*kgo.Record
				for k := range together {
					seed := uint64((p*each+i)*partitions + k)
					rs = append(rs, &kgo.Record{Topic: "t", Partition: int32((i + k) % partitions), Key: binary.BigEndian.AppendUint64(nil, seed), Value: value(seed, size)})
				}
				if err := c.ProduceSync(t.Context(), rs...).FirstErr(); err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, all.Wait())
	c := b.client(kgo.ConsumeTopics("t"))
	for seen := 0; seen < sent; {
		rs := c.PollFetches(testContext(t))
		require.NoError(t, rs.Err())
		rs.EachRecord(func(r *kgo.Record) {
			seen++
			assert.True(t, bytes.Equal(value(binary.BigEndian.Uint64(r.Key), len(r.Value)), r.Value), "partition %d, offset %d", r.Partition, r.Offset)
		})
	}
}
