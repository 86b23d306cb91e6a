package kafka_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/broker/admission"
	"logbook/engine/internal/broker/kafka"
)

// readWithKafkaGo returns the keys that kafka-go gets from topic "t" in 30 s of virtual time.
func (b *broker) readWithKafkaGo(start int64, minBytes int) (keys string) {
	dial := func(context.Context, string, string) (net.Conn, error) {
		conn, err := b.dial()
		return slowFetches{conn}, err
	}
	r := kafkago.NewReader(kafkago.ReaderConfig{
		Brokers: []string{b.address}, Dialer: &kafkago.Dialer{DialFunc: dial},
		Topic: "t", MinBytes: minBytes, MaxBytes: 1 << 20, ReadLagInterval: -1,
	})
	defer r.Close()
	require.NoError(b.t, r.SetOffset(start))

	ctx, cancel := context.WithTimeout(b.t.Context(), 30*time.Second)
	defer cancel()
	for {
		m, err := r.ReadMessage(ctx)
		if err != nil {
			require.ErrorIs(b.t, err, context.DeadlineExceeded)
			return keys
		}
		keys += string(m.Key)
	}
}

// Compaction has removed the partition's last record, which was a tombstone.
func TestKafkaGoAtAnEmptyEnd(t *testing.T) {
	for _, minBytes := range []int{1, 10_000} {
		synctest.Test(t, func(t *testing.T) {
			const budget = 16 << 20
			memory := admission.NewMemory(budget)
			b := startInMemory(t, func(c *kafka.Config) { c.Memory = memory })
			run := b.scriptedLog("compact")
			run("a b c d")
			require.NoError(t, b.client().ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("d")}).FirstErr())
			run("roll")
			time.Sleep(25 * time.Hour)
			run("roll")

			fetches := b.front.Requests()["Fetch"]
			assert.Equal(t, "abc", b.readWithKafkaGo(0, minBytes))
			assert.Less(t, b.front.Requests()["Fetch"]-fetches, int64(10), "it waits instead of polling")
			assert.Empty(t, b.readWithKafkaGo(4, minBytes))

			time.AfterFunc(5*time.Second, func() {
				assert.NoError(t, b.client().ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("e"), Value: []byte("e")}).FirstErr())
			})
			assert.Equal(t, "abce", b.readWithKafkaGo(0, minBytes))

			time.Sleep(time.Minute)
			assert.Zero(t, budget-memory.Free(), "bytes of the budget in use")
		})
	}
}

func TestKafkaGoReadsCompactedTopics(t *testing.T) {
	for name, tc := range map[string]struct {
		steps string
		start int64
		want  string
	}{
		"empty batches in a row":       {"a b b b b c roll", 0, "abc"},
		"at the end of a segment":      {"a b b b roll b roll c", 0, "abc"},
		"in separate runs":             {"a b b c d d roll bd roll", 0, "acbd"},
		"a removed tail":               {"abc roll bc roll d", 0, "abcd"},
		"a start in the tail":          {"abc roll bc roll d", 2, "bcd"},
		"empty batches after a tail":   {"abc b c roll bc roll d", 1, "bcd"},
		"a start before a kept record": {"abc roll b roll", 1, "cb"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression()} {
				synctest.Test(t, func(t *testing.T) {
					const budget = 16 << 20
					memory := admission.NewMemory(budget)
					b := startInMemory(t, func(c *kafka.Config) { c.Memory = memory })
					run := b.scriptedLog("compact", kgo.ProducerBatchCompression(codec))
					run(tc.steps)

					for _, minBytes := range []int{1, 10_000} {
						got := b.readWithKafkaGo(tc.start, minBytes)
						assert.Equal(t, tc.want, got, "codec %v, MinBytes %d", codec, minBytes)
					}

					synctest.Wait()
					assert.Zero(t, budget-memory.Free(), "bytes of the budget in use")
				})
			}
		})
	}
}
