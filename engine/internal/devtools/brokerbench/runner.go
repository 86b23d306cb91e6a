package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"time"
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
	pids      []int    // the brokers' process IDs
	dial      dialFunc // nil for an ordinary connection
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
	duration time.Duration
	records  int
	quiesce  func() // waits until earlier disk writes are finished
}

// trial is one run of a workload against one target.
type trial struct {
	load
	target
	settings map[string]string // topic configuration
}

// bench runs the workloads and collects samples.
type bench struct {
	targets   []target // the systems under test; the results compare targets[0] with each of the others
	workloads []workload
	rounds    int
	load      load
	samples   map[cell][]float64
}

// cell identifies one figure in the result table.
type cell struct{ row, target string }

// run measures each workload in several rounds. It shuffles the targets in each round, so that background noise affects
// them equally.
func (b *bench) run(ctx context.Context) error {
	b.samples = map[cell][]float64{}
	warmups := 3 * len(b.targets[0].addresses) // three warm-up runs per broker before the first workload, while Kafka's JVMs are still cold
	for _, w := range b.workloads {
		for range b.rounds {
			for _, i := range rand.Perm(len(b.targets)) {
				if err := b.measure(ctx, w, b.targets[i], warmups); err != nil {
					return fmt.Errorf("measuring %q on %s: %w", w.rows[0].name, b.targets[i].name, err)
				}
			}
			warmups = 0
		}
		warmups = 1
	}
	return nil
}

// measure takes one sample. Apache Kafka first gets shorter warm-up runs, for the JIT compiler.
func (b *bench) measure(ctx context.Context, w workload, target target, warmups int) error {
	settings, supported := w.settings[target.product]
	if !supported {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute+5*b.load.duration)
	defer cancel()
	t := trial{b.load, target, settings}
	for i := 0; i < warmups && target.product == apache; i++ {
		warmup := t
		warmup.duration, warmup.records = t.duration/3, t.records/4
		if _, err := w.run(ctx, warmup); err != nil {
			return err
		}
	}
	t.quiesce()
	values, err := w.run(ctx, t)
	if err != nil {
		return err
	}
	for i, r := range w.rows {
		fmt.Fprintf(os.Stderr, "%s %-75s %-14s %8s %s\n", time.Now().Format(time.TimeOnly), r.name, target.name, formatValue(values[i]), r.unit)
		c := cell{r.name, target.name}
		b.samples[c] = append(b.samples[c], values[i])
	}
	return nil
}
