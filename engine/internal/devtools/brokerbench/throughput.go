package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// clientFunc runs client i until the deadline.
type clientFunc func(i int, deadline time.Time) (records int, err error)

// measureThroughput runs several clients concurrently and returns their total rate in MB of record values per second,
// and the brokers' CPU seconds per GB.
func (t target) measureThroughput(clients int, d time.Duration, runClient clientFunc) ([]float64, error) {
	cpuBefore, err := t.cpuTime()
	if err != nil {
		return nil, err
	}
	var running sync.WaitGroup
	var total atomic.Int64
	errs, start := make([]error, clients), time.Now()
	for i := range clients {
		running.Go(func() {
			var n int
			n, errs[i] = runClient(i, start.Add(d))
			total.Add(int64(n))
		})
	}
	running.Wait()
	bytes, elapsed := float64(total.Load())*valueBytes, time.Since(start)
	cpu, err := t.cpuTime()
	return []float64{bytes / 1e6 / elapsed.Seconds(), (cpu - cpuBefore).Seconds() / (bytes / 1e9)}, errors.Join(errors.Join(errs...), err)
}

// repeatThroughput reports the result of measureThroughput in each turn.
func (t trial) repeatThroughput(clients int, runClient clientFunc) error {
	return t.repeat(func() ([]float64, error) { return t.measureThroughput(clients, t.duration, runClient) })
}

// produce measures the maximum produce throughput of a topic that is replicated to all brokers,
// and then the resident memory of the first broker.
func produce(producers, partitions int, newValue func(*rand.Rand) []byte, options ...kgo.Opt) turn {
	values := generateValues(newValue)
	options = append(options, kgo.MaxBufferedBytes(32<<20)) // as in Kafka's Java producer
	return func(ctx context.Context, t trial) (result []float64, err error) {
		err = t.withTopic(ctx, partitions, len(t.addresses), func(_ *kadm.Client, topic string) (err error) {
			clients := make([]*kgo.Client, producers)
			for i := range clients {
				if clients[i], err = t.connect(options...); err != nil {
					return err
				}
				defer clients[i].Close()
			}
			send := func(i int, deadline time.Time) (n int, err error) {
				var failure firstError
				for done := failure.record; n == 0 || n%64 != 0 || time.Now().Before(deadline); n++ {
					clients[i].Produce(ctx, &kgo.Record{Topic: topic, Value: values[n%len(values)]}, done)
				}
				if err := clients[i].Flush(ctx); err != nil {
					return 0, err
				}
				return n, failure.err
			}

			// The clients connect, and the brokers open their files, before the timing starts.
			if _, err := t.measureThroughput(producers, min(t.duration, 100*time.Millisecond), send); err != nil {
				return err
			}
			if result, err = t.measureThroughput(producers, t.duration, send); err != nil {
				return err
			}

			memory, err := residentMemory(t.pids[0])
			result = append(result, memory)
			return err
		})
		return result, err
	}
}

// createPartitions measures the seconds needed to create a topic with many partitions and write one record to each.
func createPartitions(ctx context.Context, t trial) (result []float64, err error) {
	partitions, start := t.records/250, time.Now()
	err = t.withTopic(ctx, partitions, 1, func(_ *kadm.Client, topic string) error {
		err := t.fillPartitions(ctx, topic, partitions, partitions)
		result = []float64{time.Since(start).Seconds()}
		return err
	})
	return result, err
}

// consume measures independent consumers that each read the same partition again and again.
func consume(consumers int) measurement {
	return func(ctx context.Context, t trial) error {
		return t.withTopic(ctx, 1, 1, func(_ *kadm.Client, topic string) (err error) {
			if err := t.fillPartitions(ctx, topic, 1, t.records); err != nil {
				return err
			}

			fromStart := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}
			clients := make([]*kgo.Client, consumers)
			for i := range clients {
				if clients[i], err = t.connect(kgo.ConsumePartitions(fromStart)); err != nil {
					return err
				}
				defer clients[i].Close()
				// Unassign the partition before closing the client, so that Close does not race with an assignment in progress.
				defer clients[i].RemoveConsumePartitions(map[string][]int32{topic: {0}})
			}

			return t.repeatThroughput(consumers, func(i int, deadline time.Time) (int, error) {
				c := clients[i]
				return readRepeatedly(c, deadline, func() (kgo.Fetches, error) { return c.PollFetches(ctx), nil })
			})
		})
	}
}

// readRepeatedly polls until the deadline, seeking back to offset 0 at the end of a partition. It returns the record count.
func readRepeatedly(c *kgo.Client, deadline time.Time, poll func() (kgo.Fetches, error)) (n int, err error) {
	for {
		fetches, err := poll()
		n += fetches.NumRecords()
		if err = errors.Join(err, fetches.Err()); err != nil {
			return n, err
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if len(p.Records) > 0 && p.Records[len(p.Records)-1].Offset == p.HighWatermark-1 {
				c.SetOffsets(map[string]map[int32]kgo.EpochOffset{p.Topic: {p.Partition: {Epoch: -1}}})
			}
		})
		if n > 0 && time.Now().After(deadline) {
			return n, nil
		}
	}
}

// consumeInGroup measures a group of ten members that commit at least every 500 records. Timing starts when each
// member has one partition.
func consumeInGroup(ctx context.Context, t trial) error {
	const members = 10
	return t.withTopic(ctx, members, 1, func(_ *kadm.Client, topic string) (err error) {
		if err := t.fillPartitions(ctx, topic, members, t.records); err != nil {
			return err
		}
		var owned [members]atomic.Int64
		clients := make([]*kgo.Client, members)
		for i := range clients {
			count := func(sign int) func(context.Context, *kgo.Client, map[string][]int32) {
				return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
					owned[i].Add(int64(sign * len(changed[topic])))
				}
			}
			clients[i], err = t.connect(kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(500*time.Millisecond),
				kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)))
			if err != nil {
				return err
			}
			defer clients[i].Close()
		}
		err = waitUntil(ctx, "each group member to get one partition", func() (bool, error) {
			for i := range owned {
				if owned[i].Load() != 1 {
					return false, nil
				}
			}
			return true, nil
		})
		if err != nil {
			return err
		}
		return t.repeatThroughput(members, func(i int, deadline time.Time) (int, error) {
			c := clients[i]
			return readRepeatedly(c, deadline, func() (kgo.Fetches, error) { return c.PollRecords(ctx, 500), c.CommitUncommittedOffsets(ctx) })
		})
	})
}
