//go:build exhaustive && unix

package stage_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/client"
	"logbook/engine/internal/durations"
	"logbook/engine/lab"
	"logbook/engine/lab/stage"
)

// Each broker is killed equally often, so both sides lose their active controller about as often.
const realRuns, realRunsAtOnce = 12, 6

// BenchmarkGapBesideRealBrokers kills a leader under the same load on the stage, and among three
// broker processes. docs/experiments.md has its figures.
func BenchmarkGapBesideRealBrokers(b *testing.B) {
	b.Setenv("LOGBOOK_LAB", b.TempDir())

	for _, session := range []time.Duration{time.Second, 9 * time.Second} {
		b.Run(session.String(), func(b *testing.B) {
			b.Setenv("LOGBOOK_HEALTH_EVERY", (session / 2).String())

			var simulated, measured []time.Duration
			for b.Loop() {
				simulated = stage.Sweep(200, stage.Options{SessionTimeout: session}, simulateGap)
				for range realRuns / realRunsAtOnce {
					measured = append(measured, measureGaps(b, session)...)
				}
			}
			logGaps(b, simulated, measured)
		})
	}
}

func logGaps(b *testing.B, simulated, measured []time.Duration) {
	b.Logf("stage: min %s, %s", durations.Format(slices.Min(simulated)), durations.Describe(simulated))
	b.Logf("real:  min %s, %s", durations.Format(slices.Min(measured)), durations.Describe(measured))
}

func simulateGap(s *stage.Stage) time.Duration {
	s.CreateTopic("flights", 3, 3)
	p := stage.Partition{Topic: "flights", ID: s.Rand().N(3)}
	load := s.StartLoad(p, stage.AcksAll, stage.LoadOptions{DeliveryTimeout: time.Minute})
	s.Advance(time.Second)
	s.KillProcess(s.Leader(p))
	s.Advance(time.Second)
	return load.Stop().LongestGap
}

// measureGaps runs several clusters at once, since they mostly wait.
func measureGaps(b *testing.B, session time.Duration) []time.Duration {
	addresses := make([][]string, realRunsAtOnce)
	for i := range addresses {
		addresses[i] = lab.StartBrokers(fmt.Sprint("cluster", i), 3)
		defer lab.StopBrokers(fmt.Sprint("cluster", i), 3)
	}

	gaps, errs := make([]time.Duration, realRunsAtOnce), make([]error, realRunsAtOnce)
	var runs sync.WaitGroup
	for i := range gaps {
		runs.Go(func() {
			// The kills are spread over the period of the heartbeats.
			wait := time.Second + session*time.Duration(i)/realRunsAtOnce
			gaps[i], errs[i] = measureGap(b.Context(), fmt.Sprint("cluster", i), addresses[i], int32(i%3), wait)
		})
	}
	runs.Wait()

	for _, err := range errs {
		require.NoError(b, err)
	}
	return gaps
}

// measureGap kills the leader of a partition after some load, and waits for writes to resume.
func measureGap(
	ctx context.Context, cluster string, addresses []string, partition int32, wait time.Duration,
) (longest time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()

	if err := createTopic(ctx, addresses); err != nil {
		return 0, err
	}

	producer, err := newRealProducer(cluster)
	if err != nil {
		return 0, err
	}
	defer producer.Close()

	writeFor := func(d time.Duration) error {
		for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			began := time.Now()
			r := &kgo.Record{Topic: "flights", Partition: partition, Value: []byte("DTW")}
			if err := producer.ProduceSync(ctx, r).FirstErr(); err != nil {
				return err
			}
			longest = max(longest, time.Since(began))
		}
		return nil
	}

	if err := writeFor(wait); err != nil {
		return 0, err
	}
	leader, _, err := producer.PartitionLeader("flights", partition)
	if err != nil {
		return 0, err
	}

	longest = 0
	lab.KillBroker(lab.OneOf(cluster, int(leader)))
	err = writeFor(time.Second)
	return longest, err
}

// newRealProducer returns a franz-go client that retries as a Load does.
func newRealProducer(cluster string) (*kgo.Client, error) {
	const backoff = 100 * time.Millisecond
	return kgo.NewClient(
		kgo.SeedBrokers(lab.KafkaBroker(lab.OneOf(cluster, 1)), lab.KafkaBroker(lab.OneOf(cluster, 2))),
		kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RetryBackoffFn(func(int) time.Duration { return backoff }), kgo.MetadataMinAge(backoff))
}

// createTopic waits until the brokers have formed a cluster.
func createTopic(ctx context.Context, addresses []string) error {
	c, err := client.Dial(client.Options{Brokers: addresses})
	if err != nil {
		return err
	}
	defer c.Close()

	for ; ; time.Sleep(time.Second) {
		_, err := c.OpenTopic(ctx, "flights", 3, nil)
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
}
