//go:build exhaustive && unix

package stage_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/lab"
	"logbook/engine/lab/stage"
)

const restartDowntime = 12 * time.Second // longer than the session timeout

// BenchmarkRestartBesideRealBrokers restarts three brokers in turn, with Kafka's timeouts, on the
// stage and as processes. docs/experiments.md has its figures.
func BenchmarkRestartBesideRealBrokers(b *testing.B) {
	b.Setenv("LOGBOOK_LAB", b.TempDir())
	b.Setenv("LOGBOOK_HEALTH_EVERY", "4500ms") // half of the session timeout
	b.Setenv("LOGBOOK_LAG_TIMEOUT", "30s")
	b.Setenv("LOGBOOK_UNREACHABLE_TIMEOUT", "30s")

	for _, c := range []struct {
		name      string
		simulated func(*stage.Stage, stage.BrokerID)
		real      func(broker string)
	}{
		{"clean", (*stage.Stage).Shutdown, terminateBroker},
		{"kill", (*stage.Stage).KillProcess, lab.KillBroker},
	} {
		b.Run(c.name, func(b *testing.B) {
			var simulated, measured []time.Duration
			for b.Loop() {
				simulated = stage.Sweep(50, stage.Options{KafkaTimeouts: true}, func(s *stage.Stage) time.Duration {
					return simulateRestart(s, c.simulated)
				})
				for range 2 {
					measured = append(measured, measureRestarts(b, c.real)...)
				}
			}
			logGaps(b, simulated, measured)
		})
	}
}

func simulateRestart(s *stage.Stage, stop func(*stage.Stage, stage.BrokerID)) time.Duration {
	s.CreateTopic("flights", 3, 3)
	load := s.StartTopicLoad("flights", stage.AcksAll, stage.LoadOptions{Rate: 150})
	for b := stage.BrokerID(1); b <= 3; b++ {
		s.Advance(time.Second)
		stop(s, b)
		s.Advance(restartDowntime)
		s.Start(b)
		s.UntilAllInSync()
	}
	return load.Stop().LongestGap
}

// terminateBroker is lab.StopBroker, but keeps the file that lab.RestartBroker needs.
func terminateBroker(name string) {
	file := lab.Dir(name) + ".broker"
	state := lab.Must(os.ReadFile(file))
	lab.StopBroker(name)
	if err := os.WriteFile(file, state, 0o600); err != nil {
		panic(err)
	}
}

// measureRestarts runs several clusters at once, since they mostly wait.
func measureRestarts(b *testing.B, stop func(broker string)) []time.Duration {
	const clusters = 3

	gaps, errs := make([]time.Duration, clusters), make([]error, clusters)
	var runs sync.WaitGroup
	for i := range clusters {
		name := fmt.Sprint("cluster", i)
		addresses := lab.StartBrokers(name, 3)
		defer lab.StopBrokers(name, 3)
		runs.Go(func() { gaps[i], errs[i] = measureRestart(b.Context(), name, addresses, stop) })
	}
	runs.Wait()

	require.NoError(b, errors.Join(errs...))
	return gaps
}

// measureRestart returns the longest time between two acknowledgments of a partition.
func measureRestart(
	ctx context.Context, cluster string, addresses []string, stop func(broker string),
) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()

	if err := createTopic(ctx, addresses); err != nil {
		return 0, err
	}

	// Each partition has a producer, so that none waits for the requests of another.
	gaps, errs := make([]time.Duration, 3), make([]error, 4)
	done := make(chan struct{})
	var writers sync.WaitGroup
	for id := range gaps {
		writers.Go(func() { gaps[id], errs[id] = writeUntil(ctx, cluster, int32(id), done) })
	}

	for id := 1; id <= 3 && errs[3] == nil; id++ {
		time.Sleep(time.Second)
		stop(lab.OneOf(cluster, id))
		time.Sleep(restartDowntime)
		lab.RestartBroker(lab.OneOf(cluster, id))
		errs[3] = awaitInSync(ctx, cluster)
	}
	close(done)
	writers.Wait()
	return slices.Max(gaps), errors.Join(errs...)
}

func writeUntil(
	ctx context.Context, cluster string, partition int32, done <-chan struct{},
) (longest time.Duration, err error) {
	producer, err := newRealProducer(cluster)
	if err != nil {
		return 0, err
	}
	defer producer.Close()

	var lastAck time.Time
	for ticks := time.Tick(20 * time.Millisecond); ; {
		r := &kgo.Record{Topic: "flights", Partition: partition, Value: []byte("DTW")}
		if err := producer.ProduceSync(ctx, r).FirstErr(); err != nil {
			return 0, err
		}
		if !lastAck.IsZero() {
			longest = max(longest, time.Since(lastAck))
		}
		lastAck = time.Now()

		select {
		case <-done:
			return longest, nil
		case <-ticks:
		}
	}
}

func awaitInSync(ctx context.Context, cluster string) error {
	c, err := newRealProducer(cluster)
	if err != nil {
		return err
	}
	defer c.Close()

	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		topics, _ := kadm.NewClient(c).ListTopics(ctx, "flights") // after an error, ask again
		inSync := 0
		topics.EachPartition(func(p kadm.PartitionDetail) { inSync += len(p.ISR) })
		if inSync == 3*3 {
			return nil
		}
	}
	return ctx.Err()
}
