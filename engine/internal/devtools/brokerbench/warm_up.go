package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A warm-up ends after steadySteps steps in a row in which no figure was more than maxWarmGain times
// as good as its best before. A single such step can be noise.
const (
	maxWarmGain  = 1.05
	steadySteps  = 2
	turnsPerStep = 3
	maxSteps     = 20
)

// warmUp runs a workload on Apache Kafka for a minimum time, and then until its results stop
// improving. isCold means that the JVMs have run no workload yet. A slow workload runs only for the
// minimum time, and the one of inLongTurns follows a warm-up.
func (b *bench) warmUp(ctx context.Context, w workload, kafka target, isCold bool) error {
	if w.stretch > 0 || b.warmup == 0 {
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
	minimum := b.warmup
	if isCold {
		minimum *= time.Duration(2 + 6*len(kafka.addresses))
	}
	for start := time.Now(); time.Since(start) < minimum; {
		if err := b.runRounds(ctx, w, size, []target{small}, rounds, samples{}); err != nil {
			return err
		}
	}

	switch {
	case w.slow:
		return nil
	case isCold: // short turns would hide a gain that takes minutes
		size = b.load
	}
	return b.runUntilSteady(ctx, w, size, kafka)
}

func (b *bench) runUntilSteady(ctx context.Context, w workload, size load, kafka target) error {
	best, steady := make([]float64, len(w.rows)), 0
	for step := range maxSteps {
		measured := samples{}
		if err := b.runRounds(ctx, w, size, []target{kafka}, turnsPerStep, measured); err != nil {
			return err
		}

		steady++
		for i, r := range w.rows {
			latest := median(measured[r.name][kafka.name])
			if step == 0 || r.ratio(latest, best[i]) > maxWarmGain {
				best[i], steady = latest, 0
			}
		}
		if steady == steadySteps {
			return nil
		}
	}
	return fmt.Errorf("%s still improves after its warm-up, to %s %s; raise -warmup",
		kafka.name, formatValue(best[0]), w.rows[0].unit)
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
