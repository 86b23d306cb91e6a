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
	warmup    time.Duration // see warmUp
	load      load
	flush     func()    // writes back the page cache
	starts    []samples // one for each start of the brokers; run adds the last
}

// run measures each workload in rounds, in which each target has one turn.
func (b *bench) run(ctx context.Context) error {
	measured := samples{}
	for _, w := range b.workloads {
		start := time.Now()
		if err := b.runWorkload(ctx, w, measured); err != nil {
			return fmt.Errorf("measuring %q: %w", w.rows[0].name, err)
		}
		fmt.Fprintf(os.Stderr, "%4.0f s  %s\n", time.Since(start).Seconds(), w.rows[0].name)
	}

	b.starts = append(b.starts, measured)
	return nil
}

func (b *bench) runWorkload(ctx context.Context, w workload, measured samples) error {
	targets := slices.DeleteFunc(slices.Clone(b.targets), func(t target) bool {
		_, supported := w.settings[t.product]
		return !supported
	})
	if i := slices.IndexFunc(targets, func(t target) bool { return t.product == apache }); i >= 0 {
		if err := b.warmUp(ctx, w, targets[i], len(measured) == 0); err != nil {
			return err
		}
	}

	size := b.load
	size.duration *= time.Duration(max(w.stretch, 1))
	return b.runRounds(ctx, w, size, targets, b.rounds, measured)
}

// runRounds adds rounds of a workload to measured.
func (b *bench) runRounds(
	ctx context.Context, w workload, size load, targets []target, rounds int, measured samples,
) error {
	perSet := roundsPerSet
	if w.oneShot {
		perSet = 1
	}
	for ; rounds > 0; rounds -= perSet {
		if err := b.runSet(ctx, w, size, targets, min(rounds, perSet), measured); err != nil {
			return err
		}
	}
	return nil
}

// roundsPerSet is the number of rounds that share their topics and clients, so that a lucky file
// layout does not decide a ratio.
const roundsPerSet = 6

// runSet sets up a workload on each target, and adds some rounds to measured.
func (b *bench) runSet(
	ctx context.Context, w workload, size load, targets []target, rounds int, measured samples,
) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+100*size.duration)
	defer cancel()

	turns := make([]func() ([]float64, bool), len(targets))
	for i, target := range targets {
		next, stop := iter.Pull(func(yield func([]float64) bool) {
			if failed := w.run(ctx, trial{size, target, w.settings[target.product], yield}); failed != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", target.name, failed))
			}
		})
		defer stop()
		turns[i] = next
	}

	if !w.oneShot { // the first turn includes the setup, and fills the caches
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
				measured.add(r.name, targets[i].name, values[k])
			}
		}
	}
	return nil
}
