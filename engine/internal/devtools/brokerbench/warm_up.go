package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The warm-up ends with a step that is no more than maxWarmGain times as good as the best before it.
const (
	maxWarmGain  = 1.05
	turnsPerStep = 3
	maxSteps     = 10
)

// warmUp runs a workload on Apache Kafka for at least d, and then until its result stops improving.
// A slow workload runs only for d, and the one of inLongTurns follows a warm-up.
func (b *bench) warmUp(ctx context.Context, w workload, kafka target, d time.Duration) error {
	if w.long || d == 0 {
		return nil
	}

	// The JIT compiler waits for thousands of calls of a method, which small batches reach many
	// times sooner.
	size, small, rounds := b.load, kafka, 1
	if !w.slow {
		size.duration, size.records, rounds = size.duration/4, size.records/4, turnsPerStep
		small.options = []kgo.Opt{
			kgo.ProducerBatchMaxBytes(32 << 10), kgo.MaxBufferedRecords(1000), kgo.FetchMaxPartitionBytes(32 << 10),
		}
	}
	for start := time.Now(); time.Since(start) < d; {
		if err := b.runRounds(ctx, w, size, []target{small}, rounds, samples{}); err != nil {
			return err
		}
	}
	if w.slow {
		return nil
	}

	r, best := w.rows[0], 0.0
	for step := range maxSteps {
		measured := samples{}
		if err := b.runRounds(ctx, w, size, []target{kafka}, turnsPerStep, measured); err != nil {
			return err
		}
		latest := median(measured[r.name][kafka.name])
		if step > 0 && r.ratio(latest, best) <= maxWarmGain {
			return nil
		}
		best = latest
	}
	return fmt.Errorf("%s still improves after its warm-up, to %s %s; raise -warmup",
		kafka.name, formatValue(best), r.unit)
}

// gainsAfterWarmUp returns, for each workload and start, how many times better a target's last round
// was than its first. If the warm-up was long enough, their median is 1.
func (b *bench) gainsAfterWarmUp(target string) (gains []float64) {
	for _, w := range b.workloads {
		for _, rounds := range b.series(w.rows[0], target) {
			gains = append(gains, w.rows[0].ratio(rounds[len(rounds)-1], rounds[0]))
		}
	}
	return gains
}
