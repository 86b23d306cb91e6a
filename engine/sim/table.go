package sim

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"logbook/engine/controller"
)

// Promise states whether the delivery guarantees hold for one combination of controller type, acks setting and fault.
type Promise struct {
	Controller, Acks string
	Fault            Fault
	Promised         bool
	Why              string // what can go wrong; empty if the guarantees hold
}

// Promises lists every combination of controller type, acks setting and fault. Each entry says whether the delivery
// guarantees, such as "no acknowledged record is lost", are expected to hold.
func Promises() []Promise {
	var out []Promise
	for _, c := range controller.Kinds() {
		for _, acks := range []string{"leader", "all", "quorum"} {
			for _, f := range EveryFault {
				p := Promise{Controller: c.Name, Acks: acks, Fault: f, Promised: true}
				switch {
				case f == Rot && !c.ReplacesReplicas:
					p.Promised, p.Why = false, "corrupt data is never served, but an operator must restore the replica"
				case f == LostDisk && c.ManualFailover:
					p.Promised, p.Why = false, "the only copy of the metadata may be lost, and replicas are not rebuilt automatically"
				case f == LostDisk && acks != "leader": // guarantees hold: an empty replica is never elected over one with data
				case f == Silence || f == Drift: // guarantees hold: a hung consumer (Silence) is fenced, and brokers never compare clocks (Drift)
				case c.ManualFailover && f == Pause: // guarantees hold: failover is manual (ManualFailover), so a paused leader is not replaced
				case f == DiskError && (c.SharedLog || acks != "leader"): // guarantees hold: a failed follower stops acknowledging, and a failed leader resigns
				case c.ManualFailover && (f == Lossy || f == Slow): // guarantees hold: failover is manual (ManualFailover), so lost or slow messages cause no election
				case acks == "leader":
					p.Promised, p.Why = false, "a failover may lose records that were not yet replicated"
				case !c.SharedLog:
					p.Promised, p.Why = false, "brokers do not agree on the ISR, and an isolated one still serves reads"
				}
				out = append(out, p)
			}
		}
	}
	return out
}

// Config returns the simulator configuration for testing p's controller type, acks setting and fault.
func (p Promise) Config(seed uint64) Config {
	return Config{Seed: seed, Controller: p.Controller, Acks: p.Acks, Faults: []Fault{p.Fault}}
}

// Cell is the result of simulating one combination of controller type, acks setting and fault with many seeds.
type Cell struct {
	Promise
	Seeds      int
	Violated   int
	First      uint64   // the first seed with a violation
	Violations []string // the guarantees that the first failing seed violated
}

// Progress is a callback that is invoked each time the simulation of one seed finishes.
type Progress func()

// Table tests the delivery guarantees for every combination of controller type, acks setting and fault. It simulates
// each combination with n consecutive seeds, in parallel. Where the guarantees are expected to fail, it keeps trying
// until they do, using at most limit seeds.
func Table(first uint64, n, limit int, done Progress) ([]Cell, error) {
	cells := make([]Cell, len(Promises()))
	for i, p := range Promises() {
		cells[i] = Cell{Promise: p}
		var results []Result
		for round := 0; round == 0 || !p.Promised && len(results) == 0 && (round+1)*n <= limit; round++ {
			more, err := Seeds(func(seed uint64) Config { return p.Config(seed) }, first+uint64(round*n), n, done)
			if err != nil {
				return nil, err
			}
			results = append(results, more...)
			cells[i].Seeds += n
		}
		for _, r := range results {
			cells[i].Violated++
			if cells[i].Violated == 1 {
				cells[i].First, cells[i].Violations = r.Schedule.Config.Seed, r.Violations
			}
		}
	}
	return cells, nil
}

// Seeds runs n seeds in parallel and returns the results that have violations, ordered by seed.
func Seeds(config func(seed uint64) Config, first uint64, n int, done Progress) ([]Result, error) {
	return runSeeds(config, first, n, func(Result) {
		if done != nil {
			done()
		}
	})
}

// runSeeds simulates n seeds in parallel and returns the runs with violations. It also passes every result to the
// callback, one at a time.
func runSeeds(config func(seed uint64) Config, first uint64, n int, observe func(Result)) ([]Result, error) {
	var mu sync.Mutex
	var bad []Result
	var failed error
	next := first
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for {
				mu.Lock()
				seed := next
				next++
				stop := seed >= first+uint64(n) || failed != nil
				mu.Unlock()
				if stop {
					return
				}
				r, err := Run(Plan(config(seed)))
				mu.Lock()
				if err != nil && failed == nil {
					failed = err
				}
				if len(r.Violations) > 0 {
					bad = append(bad, r)
				}
				observe(r)
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	slices.SortFunc(bad, func(a, b Result) int { return int(a.Schedule.Config.Seed) - int(b.Schedule.Config.Seed) })
	return bad, failed
}

// Markdown formats the results of Table as a Markdown table.
func Markdown(cells []Cell) string {
	var b strings.Builder
	b.WriteString("| controller | acks | fault | guaranteed | seeds | failing seeds |\n| --- | --- | --- | --- | --- | --- |\n")
	for _, c := range cells {
		promised := "yes"
		if !c.Promised {
			promised = "no: " + c.Why
		}
		violated := fmt.Sprint(c.Violated)
		if c.Violated > 0 {
			kind, _, _ := strings.Cut(c.Violations[0], ":")
			violated += fmt.Sprintf(" (seed %d: %s)", c.First, kind)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %d | %s |\n", c.Controller, c.Acks, c.Fault, promised, c.Seeds, violated)
	}
	return b.String()
}

// Shrink minimizes a failing fault schedule: it removes steps for as long as the run still shows the same violation.
// If there are several violations, it targets data loss when present, and the first violation in other cases.
func Shrink(s Schedule) (Result, error) { return ShrinkDesign(s, Design{}) }

// ShrinkDesign is like [Shrink], but the brokers use the alternative components in d.
func ShrinkDesign(s Schedule, d Design) (Result, error) {
	best, err := RunDesign(s, d)
	if err != nil {
		return best, err
	}
	if len(best.Violations) == 0 {
		return best, fmt.Errorf("sim: nothing to minimize: the fault schedule of seed %d leads to no violation", s.Config.Seed)
	}
	kind, _, _ := strings.Cut(best.Violations[0], ":")
	for _, v := range best.Violations {
		if strings.HasPrefix(v, "lost:") {
			kind = "lost" // if the run lost data, the minimized schedule must lose data too
		}
	}
	fails := func(steps []Step) (Result, bool) {
		r, err := RunDesign(Schedule{best.Schedule.Config, steps}, d)
		return r, err == nil && slices.ContainsFunc(r.Violations, func(v string) bool { return strings.HasPrefix(v, kind) })
	}
	for changed := true; changed; {
		changed = false
		for size := max(len(best.Schedule.Steps)/2, 1); size > 0; size /= 2 {
			for at := 0; at+size <= len(best.Schedule.Steps); {
				steps := slices.Concat(best.Schedule.Steps[:at], best.Schedule.Steps[at+size:])
				if r, bad := fails(steps); bad {
					best, changed = r, true
				} else {
					at += size
				}
			}
		}
	}
	// The minimized schedule may violate several guarantees. List first the one that it was meant to reproduce.
	var asked, others []string
	for _, v := range best.Violations {
		if strings.HasPrefix(v, kind) {
			asked = append(asked, v)
		} else {
			others = append(others, v)
		}
	}
	best.Violations = append(asked, others...)
	return best, nil
}
