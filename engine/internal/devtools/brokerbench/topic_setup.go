package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const valueBytes = 1024

// randomValue returns an incompressible value.
func randomValue(rng *rand.Rand) []byte {
	v := make([]byte, valueBytes)
	for i := range v {
		v[i] = byte(rng.Uint32())
	}
	return v
}

// jsonValue returns a compressible, JSON-like value.
func jsonValue(rng *rand.Rand) (v []byte) {
	for len(v) < valueBytes {
		v = fmt.Appendf(v, `{"order":%d,"customer":"c-%05d","state":%q,"total":%d.%02d}`,
			rng.Uint32(), rng.IntN(1e5), []string{"open", "paid", "sent"}[rng.IntN(3)], rng.IntN(500), rng.IntN(100))
	}
	return v[:valueBytes]
}

// generateValues returns 1000 deterministic values.
func generateValues(one func(*rand.Rand) []byte) [][]byte {
	rng, all := rand.New(rand.NewPCG(1, 1)), make([][]byte, 1000)
	for i := range all {
		all[i] = one(rng)
	}
	return all
}

func (t target) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(t.addresses...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(50 * time.Millisecond), kgo.Dialer(t.dial),
		kgo.UnknownTopicRetries(600), // a broker can take seconds to open the partitions of a new topic
	}, t.options, options)...)
}

// withTopic creates a topic, calls fn, and deletes the topic.
func (t trial) withTopic(ctx context.Context, partitions, replicas int, fn func(admin *kadm.Client, topic string) error) error {
	c, err := t.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	settings := map[string]*string{}
	for name, v := range t.settings {
		settings[name] = &v
	}
	admin, name := kadm.NewClient(c), fmt.Sprintf("bench-%x", rand.Uint64())
	err = changeTopic(ctx, "creating", kerr.TopicAlreadyExists, func() error {
		_, err := admin.CreateTopic(ctx, int32(partitions), int16(replicas), settings, name)
		return err
	})
	if err != nil {
		return err
	}

	err = fn(admin, name)
	return errors.Join(err, changeTopic(ctx, "deleting", kerr.UnknownTopicOrPartition, func() error {
		_, err := admin.DeleteTopic(ctx, name)
		return err
	}))
}

// changeTopic repeats a request while the cluster has no controller, as after a stall of the shared
// disk. The error applied means that an earlier attempt has succeeded.
func changeTopic(ctx context.Context, what string, applied error, request func() error) error {
	err := waitUntil(ctx, "a controller", func() (bool, error) {
		switch err := request(); {
		case err == nil || errors.Is(err, applied):
			return true, nil
		case kerr.IsRetriable(err):
			return false, nil
		default:
			return false, err
		}
	})
	if err != nil {
		return fmt.Errorf("%s a topic: %w", what, err)
	}
	return nil
}

func setTopicConfig(ctx context.Context, admin *kadm.Client, topic, name string, value any) error {
	responses, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: new(fmt.Sprint(value))}}, topic)
	if err != nil {
		return err
	}
	return responses[0].Err
}

// fill produces n records to a topic. It flushes the producer after a fixed number of records, so that batch sizes do
// not depend on the speed of the broker being benchmarked.
func (t target) fill(ctx context.Context, topic string, n int, newRecord func(i int) *kgo.Record) error {
	const flushEvery = 9000
	c, err := t.connect(kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.MaxBufferedRecords(flushEvery))
	if err != nil {
		return err
	}
	defer c.Close()
	var failure firstError
	for i := range n {
		c.Produce(ctx, newRecord(i), failure.record)
		if (i+1)%flushEvery == 0 || i == n-1 {
			if err := c.Flush(ctx); err != nil {
				return err
			}
		}
	}
	return failure.err
}

// fillPartitions spreads n incompressible records evenly over a topic's partitions.
func (t target) fillPartitions(ctx context.Context, topic string, partitions, n int) error {
	values := generateValues(randomValue)
	return t.fill(ctx, topic, n, func(i int) *kgo.Record {
		return &kgo.Record{Value: values[i%len(values)], Partition: int32(i % partitions)}
	})
}

// firstError keeps the first failure of asynchronous produce calls. Read it only after a successful flush.
type firstError struct {
	once sync.Once
	err  error
}

func (f *firstError) record(_ *kgo.Record, err error) {
	if err != nil {
		f.once.Do(func() { f.err = err })
	}
}

// waitUntil polls a condition until it holds, fails, or ctx is done.
func waitUntil(ctx context.Context, what string, condition func() (bool, error)) error {
	for {
		if ok, err := condition(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}
