package bench

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaBroker measures the Kafka protocol with franz-go. It works with any Kafka cluster.
type kafkaBroker struct {
	opts  []kgo.Opt
	c     *kgo.Client
	topic string
}

// NewKafka returns a Broker for a Kafka cluster. The options in security set up TLS and SASL.
func NewKafka(seeds []string, acks string, timeout time.Duration, security []kgo.Opt) (Broker, error) {
	opts := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RetryTimeout(timeout), kgo.RecordDeliveryTimeout(max(timeout, time.Second)), kgo.ProducerBatchMaxBytes(1 << 20),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.FetchMinBytes(1)}
	if acks == "leader" {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	opts = append(opts, security...)
	c, err := kgo.NewClient(opts...)
	return &kafkaBroker{opts: opts, c: c}, err
}

func (b *kafkaBroker) prepare(ctx context.Context, topic string, partitions int) (n int, created bool, err error) {
	b.topic = topic
	admin := kadm.NewClient(b.c)
	response, err := admin.CreateTopic(ctx, int32(partitions), -1, nil, topic)
	switch {
	case err == nil:
		created = true
	case !errors.Is(response.Err, kerr.TopicAlreadyExists):
		return 0, false, err
	}
	details, err := admin.ListTopics(ctx, topic)
	if err == nil {
		err = details[topic].Err
	}
	return len(details[topic].Partitions), created, err
}

func (b *kafkaBroker) write(ctx context.Context, partition int, values [][]byte) error {
	records := make([]*kgo.Record, len(values))
	for i, v := range values {
		records[i] = &kgo.Record{Topic: b.topic, Partition: int32(partition), Value: v}
	}
	return b.c.ProduceSync(ctx, records...).FirstErr()
}

func (b *kafkaBroker) read(ctx context.Context, from []int64, visit func([]byte)) error {
	offsets := map[int32]kgo.Offset{}
	for p, at := range from {
		offsets[int32(p)] = kgo.NewOffset().At(at)
	}
	// Canceling the client's context before Close keeps Close from racing with a fetch that is just starting.
	ctx, cancel := context.WithCancel(ctx)
	c, err := kgo.NewClient(append(b.opts, kgo.WithContext(ctx), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{b.topic: offsets}))...)
	if err != nil {
		cancel()
		return err
	}
	defer c.Close()
	defer cancel()
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { visit(r.Value) })
	}
	return nil
}

func (b *kafkaBroker) endOffsets(ctx context.Context) ([]int64, error) {
	ends, err := kadm.NewClient(b.c).ListEndOffsets(ctx, b.topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	out := make([]int64, len(ends[b.topic]))
	for p, o := range ends[b.topic] {
		out[p] = o.Offset
	}
	return out, nil
}

func (b *kafkaBroker) remove(ctx context.Context) error {
	_, err := kadm.NewClient(b.c).DeleteTopics(ctx, b.topic)
	return err
}

func (b *kafkaBroker) Close() { b.c.Close() }
