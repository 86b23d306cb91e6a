package main

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// roundTrip sends records one at a time and measures the median latency in µs.
func roundTrip(ctx context.Context, t trial) error {
	values := generateValues(randomValue)
	return t.withProber(ctx, 1, func(c *kgo.Client) ([]float64, error) {
		var latencies []float64
		for start, i := time.Now(), 0; time.Since(start) < t.duration || i < 100; i++ {
			sent := time.Now()
			if err := c.ProduceSync(ctx, &kgo.Record{Value: values[i%len(values)]}).FirstErr(); err != nil {
				return nil, err
			}
			latencies = append(latencies, time.Since(sent).Seconds()*1e6)
		}
		return []float64{median(latencies)}, nil
	})
}

// undisturbedLatency measures the p99 produce latency of a partition that has no other work.
func undisturbedLatency(replicas int) measurement {
	return func(ctx context.Context, t trial) error {
		return t.withProber(ctx, replicas, func(c *kgo.Client) ([]float64, error) {
			latency, err := probe(ctx, c, func(elapsed time.Duration) bool { return elapsed >= t.duration })
			return []float64{latency}, err
		})
	}
}

// window returns the time between the deletions of two segments by retention.
func (l load) window() time.Duration { return l.duration / 2 }

// withProber repeats measure with a producer for a new partition.
func (t trial) withProber(
	ctx context.Context, replicas int, measure func(*kgo.Client) ([]float64, error),
) error {
	return t.withTopic(ctx, 1, replicas, func(_ *kadm.Client, topic string) error {
		c, err := t.connectProber(ctx, topic)
		if err != nil {
			return err
		}
		defer c.Close()
		return t.repeat(func() ([]float64, error) { return measure(c) })
	})
}

var probeKey, probeValue = []byte("probe"), generateValues(randomValue)[0]

// connectProber returns a producer that does not linger, and whose connection is open.
func (t trial) connectProber(ctx context.Context, topic string) (*kgo.Client, error) {
	c, err := t.connect(kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	if err != nil {
		return nil, err
	}
	if err := c.ProduceSync(ctx, kgo.KeySliceRecord(probeKey, probeValue)).FirstErr(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// probe produces at a fixed rate until stop reports true, and returns the p99 latency in ms.
func probe(ctx context.Context, c *kgo.Client, stop func(elapsed time.Duration) bool) (float64, error) {
	latencies, err := sendAtFixedRate(sleepUntil, stop, func(done func(error)) {
		c.Produce(ctx, kgo.KeySliceRecord(probeKey, probeValue), func(_ *kgo.Record, err error) { done(err) })
	})
	return p99(latencies), err
}

// p99 returns the 99th percentile by the nearest-rank method.
func p99(samples []float64) float64 {
	return slices.Sorted(slices.Values(samples))[int(math.Ceil(0.99*float64(len(samples))))-1]
}

// sendAtFixedRate starts one request per millisecond until stop reports true, and returns the latencies in ms. Each is
// measured from the intended send time, so that a stall counts against all requests that it delays.
func sendAtFixedRate(sleepUntil func(time.Time), stop func(elapsed time.Duration) bool, send func(done func(error))) (latencies []float64, firstErr error) {
	var mu sync.Mutex
	var inFlight sync.WaitGroup
	start := time.Now()
	var end time.Time
	for elapsed := time.Duration(0); ; elapsed += time.Millisecond {
		intended := start.Add(elapsed)
		if end.IsZero() && stop(elapsed) {
			end = time.Now() // the requests that are overdue must still be sent
		}
		if !end.IsZero() && !intended.Before(end) {
			break
		}

		sleepUntil(intended)
		inFlight.Add(1)
		send(func(err error) {
			defer inFlight.Done()
			mu.Lock()
			defer mu.Unlock()
			latencies, firstErr = append(latencies, time.Since(intended).Seconds()*1e3), cmp.Or(firstErr, err)
		})
	}
	inFlight.Wait()
	return latencies, firstErr
}

// latencyDuring measures how background activities affect the p99 produce latency. It returns the
// latency during each activity (ms), and then the duration of the last activity (seconds).
func (t trial) latencyDuring(ctx context.Context, topic string, activities ...func() error) (result []float64, err error) {
	c, err := t.connectProber(ctx, topic)
	if err != nil {
		return nil, err
	}
	defer c.Close()

	var took time.Duration
	for _, activity := range activities {
		t.quiesce()
		finished := make(chan error, 1)
		go func() {
			start := time.Now()
			err := activity()
			took = time.Since(start)
			finished <- err
		}()
		stop := func(elapsed time.Duration) bool { return elapsed > 0 && len(finished) > 0 }
		latency, err := probe(ctx, c, stop)
		if err = errors.Join(err, <-finished); err != nil {
			return nil, err
		}
		result = append(result, latency)
	}
	return append(result, took.Seconds()), nil
}

// latencyDuringCleanup measures a partition's produce latency during retention and then during compaction. It first
// fills the partition with:
//
//   - three segments of old records, of which retention deletes one at once and one per window;
//   - small records, each key written twice, so that compaction must rewrite all their segments;
//   - one segment of padding, because the active segment is never compacted.
func latencyDuringCleanup(ctx context.Context, t trial) (result []float64, err error) {
	values := generateValues(randomValue)
	perSegment, duplicated := t.records/4, 4*t.records
	expiring := 3 * perSegment
	lastDuplicate := expiring + duplicated - 2
	now := time.Now()
	oldest := now.Add(-time.Hour)
	newRecord := func(i int) *kgo.Record {
		r := &kgo.Record{Key: strconv.AppendInt(nil, int64(i), 10), Value: values[i%len(values)], Timestamp: now}
		switch {
		case i < expiring:
			r.Timestamp = oldest.Add(t.window() * time.Duration(i-perSegment) / time.Duration(perSegment))
		case i < expiring+duplicated:
			r.Key, r.Value = strconv.AppendInt(r.Key[:0], int64(i-(i-expiring)%2), 10), r.Value[:100]
			if i < lastDuplicate {
				r.Timestamp = now.Add(-time.Second)
			}
		}
		return r
	}
	err = t.withTopic(ctx, 1, 1, func(admin *kadm.Client, topic string) (err error) {
		if err := setTopicConfig(ctx, admin, topic, "segment.bytes", perSegment*valueBytes); err != nil {
			return err
		}
		if err := t.fill(ctx, topic, expiring+duplicated+perSegment, newRecord); err != nil {
			return err
		}
		retention := func() error {
			if err := setTopicConfig(ctx, admin, topic, "retention.ms", time.Since(oldest).Milliseconds()); err != nil {
				return err
			}
			return waitUntil(ctx, "retention to delete the old segments", func() (bool, error) {
				offsets, err := admin.ListStartOffsets(ctx, topic)
				return offsets[topic][0].Offset >= int64(expiring-perSegment), err
			})
		}
		compaction := func() error {
			if err := setTopicConfig(ctx, admin, topic, "cleanup.policy", "compact"); err != nil {
				return err
			}
			return waitUntil(ctx, "compaction to finish", func() (bool, error) {
				// Compaction is finished when it has removed the record at offset lastDuplicate. Looking up that record's
				// timestamp then returns a later offset.
				offsets, err := admin.ListOffsetsAfterMilli(ctx, now.UnixMilli(), topic)
				return offsets[topic][0].Offset > int64(lastDuplicate), err
			})
		}
		result, err = t.latencyDuring(ctx, topic, retention, compaction)
		return err
	})
	return result, err
}

// latencyDuringCatchUp measures produce latency while a new follower copies the partition. The follower is added by
// reassignment rather than by restarting a broker, so that Apache Kafka's results do not include JVM startup.
func latencyDuringCatchUp(ctx context.Context, t trial) (result []float64, err error) {
	err = t.withTopic(ctx, 1, 2, func(admin *kadm.Client, topic string) error {
		if err := t.fillPartitions(ctx, topic, 1, t.records); err != nil {
			return err
		}
		metadata, err := admin.Metadata(ctx, topic)
		if err != nil {
			return err
		}
		replicas := metadata.Topics[topic].Partitions[0].Replicas
		for _, id := range metadata.Brokers.NodeIDs() {
			if !slices.Contains(replicas, id) {
				replicas = append(replicas, id)
			}
		}
		result, err = t.latencyDuring(ctx, topic, func() error {
			responses, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
			if err = errors.Join(err, responses.Error()); err != nil {
				return err
			}
			return waitUntil(ctx, "the new follower to join the ISR", func() (bool, error) {
				metadata, err := admin.Metadata(ctx, topic)
				return len(metadata.Topics[topic].Partitions[0].ISR) == 3, err
			})
		})
		return err
	})
	return result, err
}
