package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/internal/clients/fetcher"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// benchLogbook is the benchmark client for Logbook's own JSON protocol. It writes through the Go client's producer.
type benchLogbook struct {
	c        *client.Client
	s        *stream.Client
	acks     string
	batch    int
	topic    string
	producer *stream.Producer
}

func newBenchLogbook(o *globalFlags, acks string, batch int) (benchBroker, error) {
	c, err := o.newClient()
	if err != nil {
		return nil, err
	}
	return &benchLogbook{c: c, s: c.Stream(), acks: acks, batch: batch}, nil
}

func (b *benchLogbook) prepare(ctx context.Context, topic string, partitions int) (n int, created bool, err error) {
	b.topic = topic
	t, err := b.s.Topic(ctx, topic)
	if code, ok := errors.AsType[*failure.Error](err); ok && code.Code == failure.UnknownTopic {
		created = true
		t, err = b.s.CreateTopic(ctx, topic, partitions, nil)
	}
	if err != nil {
		return 0, created, err
	}
	b.producer, err = b.s.Producer(ctx, topic, stream.ProducerOptions{Acks: stream.Acks(b.acks), BatchRecords: max(1000, b.batch)})
	return t.Partitions(), created, err
}

func (b *benchLogbook) write(ctx context.Context, partition int, values [][]byte) error {
	pending := make([]*stream.Pending, len(values))
	for i, v := range values {
		var err error
		if pending[i], err = b.producer.SendTo(ctx, partition, record.Record{Value: v}); err != nil {
			return err
		}
	}
	for _, p := range pending {
		if _, err := p.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (b *benchLogbook) read(ctx context.Context, from []int64, visit func([]byte)) error {
	ctx = fetcher.WithSharedBuffers(ctx)
	errs := make([]error, len(from))
	var group sync.WaitGroup
	for p, offset := range from {
		group.Go(func() {
			for ctx.Err() == nil {
				r, err := b.c.Fetch(ctx, b.topic, p, offset, 1<<20, 500*time.Millisecond)
				if err != nil {
					if ctx.Err() == nil {
						errs[p] = err
					}
					return
				}
				for i := range r.Records {
					visit(r.Records[i].Value)
				}
				offset = r.NextOffset
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

func (b *benchLogbook) endOffsets(ctx context.Context) ([]int64, error) {
	t, err := b.c.Topic(ctx, b.topic)
	if err != nil {
		return nil, err
	}
	out := make([]int64, len(t.Partitions))
	for p := range out {
		if out[p], err = b.c.Latest(ctx, b.topic, p); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (b *benchLogbook) remove(ctx context.Context) error { return b.c.DeleteTopic(ctx, b.topic) }

func (b *benchLogbook) close() {
	_ = b.s.Close()
	_ = b.c.Close()
}

// benchKafka measures the Kafka protocol with franz-go. It works with any Kafka cluster.
type benchKafka struct {
	opts  []kgo.Opt
	c     *kgo.Client
	topic string
}

// findKafkaBootstrap returns the Kafka bootstrap servers to benchmark. A plain --broker is taken to be a Kafka
// listener. Brokers given as logbook:// or in LOGBOOK_BROKERS are asked for their Kafka listeners. The caller handles
// kafka:// addresses.
func findKafkaBootstrap(cmd *cobra.Command, o *globalFlags) string {
	if cmd.Flags().Changed("broker") && !hasPrefixFold(o.brokers, "logbook://") {
		return o.brokers
	}
	if !cmd.Flags().Changed("broker") && os.Getenv("LOGBOOK_BROKERS") == "" {
		return "127.0.0.1:9092"
	}
	var listeners []string
	err := o.withClient(func(c *client.Client) error {
		m, err := c.Metadata(cmd.Context())
		for _, l := range m.Kafka {
			listeners = append(listeners, l.Address)
		}
		if err == nil && len(listeners) == 0 { // brokers up to version 1.1 do not report their Kafka listeners, so assume the default port
			for _, b := range m.Brokers {
				host, _, _ := net.SplitHostPort(b.Address)
				listeners = append(listeners, net.JoinHostPort(host, "9092"))
			}
		}
		return err
	})
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: cannot look up the Kafka listeners (%v); trying the address itself as a Kafka listener\n", err)
		return strings.ReplaceAll(o.brokers, "logbook://", "")
	}
	return strings.Join(listeners, ",")
}

func newBenchKafka(o *globalFlags, acks string) (benchBroker, error) {
	if o.targetKind() != opener.Kafka {
		return nil, usageError{errors.New("--protocol kafka needs a running broker, but --broker names a directory")}
	}
	target, err := o.kafkaOptions()
	if err != nil {
		return nil, usageError{err}
	}
	opts := []kgo.Opt{kgo.SeedBrokers(target.Brokers...), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RetryTimeout(o.timeout), kgo.RecordDeliveryTimeout(max(o.timeout, time.Second)), kgo.ProducerBatchMaxBytes(1 << 20),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.FetchMinBytes(1)}
	if acks == "leader" {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	opts = append(opts, franzSecurity(target.TLS, target.SASL)...)
	c, err := kgo.NewClient(opts...)
	return &benchKafka{opts: opts, c: c}, err
}

func (b *benchKafka) prepare(ctx context.Context, topic string, partitions int) (n int, created bool, err error) {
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

func (b *benchKafka) write(ctx context.Context, partition int, values [][]byte) error {
	records := make([]*kgo.Record, len(values))
	for i, v := range values {
		records[i] = &kgo.Record{Topic: b.topic, Partition: int32(partition), Value: v}
	}
	return b.c.ProduceSync(ctx, records...).FirstErr()
}

func (b *benchKafka) read(ctx context.Context, from []int64, visit func([]byte)) error {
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

func (b *benchKafka) endOffsets(ctx context.Context) ([]int64, error) {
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

func (b *benchKafka) remove(ctx context.Context) error {
	_, err := kadm.NewClient(b.c).DeleteTopics(ctx, b.topic)
	return err
}

func (b *benchKafka) close() { b.c.Close() }
