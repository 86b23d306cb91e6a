package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The products under test.
const (
	bare   = "bare broker"
	apache = "Apache Kafka"
	ours   = "Logbook"
)

// target is a broker or cluster under test.
type target struct {
	name      string // column heading in the result table
	product   string
	addresses []string
	pids      []int     // the brokers' process IDs
	dial      dialFunc  // nil for an ordinary connection
	options   []kgo.Opt // for every client
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// cpuTime returns the total CPU time that the brokers have used.
func (t target) cpuTime() (total time.Duration, err error) {
	for _, pid := range t.pids {
		d, err := cpuTime(pid)
		if err != nil {
			return 0, fmt.Errorf("reading the CPU time of process %d: %w", pid, err)
		}
		total += d
	}
	return total, nil
}

// load sets the size of a workload.
type load struct {
	duration time.Duration // of a turn that measures throughput
	records  int
	quiesce  func() // waits until earlier disk writes and deletions are finished
}

// trial is one setup of a workload on one target.
type trial struct {
	load
	target
	settings map[string]string // topic configuration

	// report ends a turn with a value for each of the workload's rows. It returns when the target's
	// next turn begins, or with false if there is none.
	report func(values []float64) bool
}

// repeat reports one call of measure in each turn.
func (t trial) repeat(measure func() ([]float64, error)) error {
	for {
		values, err := measure()
		if err != nil || !t.report(values) {
			return err
		}
	}
}

// bench runs the workloads and collects samples.
type bench struct {
	targets   []target // the systems under test; the results compare targets[0] with each of the others
	workloads []workload
	rounds    int
	warmup    time.Duration // how long Apache Kafka runs a workload before it is measured
	load      load
	flush     func()             // writes back the page cache
	samples   map[cell][]float64 // one for each round, in order
}

// cell identifies one figure in the result table.
type cell struct{ row, target string }

const defaultRounds = 12

// roundsPerSet is the number of rounds that share their topics and clients. New ones keep the disk
// from filling, and a lucky file layout from deciding a ratio.
const roundsPerSet = 6

// run measures each workload in rounds, in which each target has one short turn.
func (b *bench) run(ctx context.Context) error {
	b.samples = map[cell][]float64{}
	warmup := b.warmup * time.Duration(3+2*len(b.targets[0].addresses)) // the JVMs are still cold
	for _, w := range b.workloads {
		start := time.Now()
		if err := b.runWorkload(ctx, w, warmup); err != nil {
			return fmt.Errorf("measuring %q: %w", w.rows[0].name, err)
		}
		fmt.Fprintf(os.Stderr, "%4.0f s  %s\n", time.Since(start).Seconds(), w.rows[0].name)
		warmup = b.warmup
	}
	return nil
}

func (b *bench) runWorkload(ctx context.Context, w workload, warmup time.Duration) error {
	targets := slices.DeleteFunc(slices.Clone(b.targets), func(t target) bool {
		_, supported := w.settings[t.product]
		return !supported
	})
	rounds, perSet := b.rounds, roundsPerSet
	if w.slow {
		rounds, perSet = (3*b.rounds+3)/4, 1
	}

	if i := slices.IndexFunc(targets, func(t target) bool { return t.product == apache }); i >= 0 {
		if err := b.warmUp(ctx, w, targets[i], perSet, warmup); err != nil {
			return err
		}
	}

	for ; rounds > 0; rounds -= perSet {
		if err := b.runSet(ctx, w, targets, min(rounds, perSet), b.samples); err != nil {
			return err
		}
	}
	return nil
}

// warmUp runs a workload on Apache Kafka for at least d. Its JIT compiler waits for thousands of
// calls of a method, which small batches reach many times sooner.
func (b *bench) warmUp(ctx context.Context, w workload, kafka target, rounds int, d time.Duration) error {
	small := *b
	if !w.slow {
		small.load.records /= 8
		kafka.options = []kgo.Opt{kgo.ProducerBatchMaxBytes(32 << 10), kgo.MaxBufferedRecords(1000),
			kgo.FetchMaxPartitionBytes(32 << 10)}
	}

	for start := time.Now(); time.Since(start) < d; {
		if err := small.runSet(ctx, w, []target{kafka}, rounds, map[cell][]float64{}); err != nil {
			return err
		}
	}
	return nil
}

// runSet sets up a workload on each target, and adds some rounds to samples.
func (b *bench) runSet(
	ctx context.Context, w workload, targets []target, rounds int, samples map[cell][]float64,
) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+100*b.load.duration)
	defer cancel()

	turns := make([]func() ([]float64, bool), len(targets))
	for i, target := range targets {
		next, stop := iter.Pull(func(yield func([]float64) bool) {
			if failed := w.run(ctx, trial{b.load, target, w.settings[target.product], yield}); failed != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", target.name, failed))
			}
		})
		defer stop()
		turns[i] = next
	}

	if !w.slow { // the first turn includes the setup, and fills the caches
		for _, turn := range turns {
			if _, ok := turn(); !ok {
				return err
			}
		}
		b.load.quiesce()
	}

	for range rounds {
		for _, i := range rand.Perm(len(targets)) {
			b.flush() // so that no target pays for another's writes
			values, ok := turns[i]()
			if !ok {
				return err
			}
			for k, r := range w.rows {
				c := cell{r.name, targets[i].name}
				samples[c] = append(samples[c], values[k])
			}
		}
	}
	return nil
}
