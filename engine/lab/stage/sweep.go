package stage

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"

	"logbook/engine/internal/figure"
	"logbook/engine/internal/schedule"
	"logbook/engine/lab"
)

const maxSweepSeeds = 1_000_000

// Sweep calls run with a new stage for each of the seeds 1 to n, and returns the results in that
// order. If opt has a seed, the sweep starts there. The calls use every core, so run must return
// what it finds instead of changing shared variables.
//
// If run panics, so does Sweep, naming the lowest such seed. To look into one seed, open a stage
// with it, pass that to run, and then draw it with [Stage.Show].
func Sweep[T any](n int, opt Options, run func(s *Stage) T) []T {
	if n < 1 || n > maxSweepSeeds {
		panic(fmt.Sprintf("stage: cannot sweep %d seeds; use 1 to %d", n, maxSweepSeeds))
	}
	if opt.Seed < 0 {
		panic(fmt.Sprintf("stage: cannot sweep from seed %d; use 1 or more", opt.Seed))
	}

	results := make([]T, n)
	w := &sweep{opt: opt, warnings: make([][]string, n)}
	w.opt.Seed = cmp.Or(opt.Seed, 1)
	w.runAll(func(i int, s *Stage) { results[i] = run(s) })
	return results
}

// sweep is a call of Sweep. Its runs are numbered from 0.
type sweep struct {
	opt      Options    // with the first seed
	warnings [][]string // of each run
	number   int        // among the sweeps of this process, from 1
	finished int        // guarded by progress
}

// progress is one line for all the sweeps of a cell, since each of a loop's sweeps may be too short
// to show its own.
var progress struct {
	sync.Mutex
	line   *figure.Progress
	sweeps int
}

// seedError is a run that did not return.
type seedError struct {
	index    int
	panicked any // nil after runtime.Goexit
	stack    []byte
}

func (e *seedError) Error() string { return fmt.Sprint(e.panicked) }

func (w *sweep) runAll(run func(i int, s *Stage)) {
	progress.Lock()
	progress.sweeps++
	w.number = progress.sweeps
	progress.line = cmp.Or(progress.line, figure.NewProgress())
	progress.Unlock()

	err := schedule.Each(len(w.warnings), runtime.GOMAXPROCS(0), func(i int) error {
		return w.runOne(i, run)
	})

	progress.Lock()
	progress.line.Clear()
	progress.Unlock()

	failure, hasFailed := errors.AsType[*seedError](err)
	if !hasFailed {
		printOnce(w.warnings)
		return
	}

	printOnce(w.warnings[:failure.index+1]) // which later seeds have run depends on timing
	if _, isStub := failure.panicked.(lab.YourTurn); isStub {
		panic(failure.panicked)
	}

	advice := fmt.Sprintf("to repeat it, pass stage.Open your options with Seed: %d",
		w.opt.Seed+failure.index)
	if failure.panicked == nil { // an assertion of package require has failed the caller's test
		printWarning("a run of the sweep has failed; " + advice)
		runtime.Goexit()
	}
	panic(fmt.Sprintf("%v\nstage: a run of the sweep has failed; %s\n\n%s",
		failure.panicked, advice, failure.stack))
}

// runOne uses a goroutine of its own, which runtime.Goexit may end.
func (w *sweep) runOne(i int, run func(i int, s *Stage)) error {
	ended := make(chan error, 1)
	go func() {
		hasReturned := false
		defer func() {
			if hasReturned {
				ended <- nil
			} else {
				ended <- &seedError{i, recover(), debug.Stack()}
			}
		}()

		opt := w.opt
		opt.Seed += i
		s := open(opt, func(text string) { w.warnings[i] = append(w.warnings[i], text) })
		s.isUnwatched = true
		opened := s.Now()
		run(i, s)
		if s.Now() == opened && !s.chance.isDrawn {
			panic("stage: the function of a sweep did not run the stage that it was given, " +
				"so no seed applied; use its argument instead of stage.Open")
		}
		hasReturned = true
	}()
	err := <-ended

	progress.Lock()
	defer progress.Unlock()
	w.finished++
	progress.line.Update(fmt.Sprintf("sweep %d: ran %d of %d seeds", w.number, w.finished, len(w.warnings)))
	return err
}

// printOnce prints each distinct warning, in the order of the seeds.
func printOnce(warnings [][]string) {
	printed := map[string]bool{}
	for _, ofRun := range warnings {
		for _, text := range ofRun {
			if !printed[text] {
				printed[text] = true
				printWarning(text)
			}
		}
	}
}
