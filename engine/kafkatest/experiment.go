package kafkatest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/internal/faketb"
)

// Experiment calls run with a new cluster for each of the seeds 1 to n, and returns the results in
// that order. It needs no test, so it also works in a notebook's %% cell. The calls overlap, so run
// must return what it finds instead of changing shared variables.
//
// With opt.InMemory, each run is in virtual time, where time.Sleep costs no real time. franz-go's
// groups and transactions then need the build tag synctests. Leave InMemory off if the service uses
// sarama, kafka-go or sockets.
//
// The error is that of the lowest seed that failed: run panicked, a method of the cluster would
// have failed a test, or the virtual clock stopped.
func Experiment[T any](n int, opt Options, run func(c *Cluster) T) ([]T, error) {
	switch {
	case n < 1:
		return nil, fmt.Errorf("kafkatest: cannot make %d runs; use 1 or more", n)
	case opt.Port != 0:
		return nil, fmt.Errorf("kafkatest: Options.Port is %d, but runs cannot share ports; leave it at 0",
			opt.Port)
	case currentBubble() != "":
		return nil, errors.New("kafkatest: do not call Experiment inside synctest.Test; use Start there")
	}

	execute, overlap := catchFailure, max(overlappingBrokers/max(opt.Brokers, 1), 1)
	if opt.InMemory {
		execute, overlap = catchInBubble, runtime.GOMAXPROCS(0)
	}

	results := make([]T, n)
	err := schedule.Each(n, overlap, func(i int) error {
		err := execute(func(t testing.TB) {
			c := Start(t, opt)
			c.setSeed(i + 1)
			results[i] = run(c)
		})
		if err != nil {
			return fmt.Errorf("the run with seed %d: %w", i+1, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}

// Rand returns random numbers that depend only on the seed of an [Experiment]'s run. Use it to vary
// the time of a fault, or that meets the same point of a commit interval in every run. It is not
// safe for concurrent use.
func (c *Cluster) Rand() *rand.Rand { return c.random }

func (c *Cluster) setSeed(seed int) {
	c.seed = uint64(seed)
	c.random = rand.New(rand.NewPCG(c.seed, 0))
}

// catchFailure runs a test in a goroutine of its own, which runtime.Goexit may end.
func catchFailure(test func(testing.TB)) error {
	ended := make(chan error)
	go func() {
		err := errors.New("it did not return, as after a failed assertion of package require")
		defer func() {
			if v := recover(); v != nil {
				err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
			}
			ended <- err
		}()
		err = faketb.Run("experiment", test)
	}()
	return <-ended
}

// catchInBubble is catchFailure in virtual time.
func catchInBubble(test func(testing.TB)) error {
	var ticks atomic.Int64
	var result atomic.Pointer[error]

	// Package synctest wants a *testing.T, which only go test creates. Since no failure is reported
	// to it, the zero value will do.
	found, waiters := watchBubble(&testing.T{}, &ticks, nil, func(*testing.T) {
		done := make(chan struct{})
		defer close(done)
		go func() {
			for awaitClosed(done, 100*time.Millisecond) != nil {
				ticks.Add(1)
			}
		}()
		result.Store(new(catchFailure(test)))
	})

	switch {
	case found == "":
		return *result.Load()
	case found == mutexObstacle && clientFunction.MatchString(waiters):
		return fmt.Errorf("kafkatest: %s:%s\nFor franz-go, build with -tags synctests; "+
			"in a notebook, add this line to the cell: %%goflags -tags synctests", found, waiters)
	case found == mutexObstacle:
		return fmt.Errorf("kafkatest: %s:%s\nRelease it before you sleep or wait, "+
			"or leave Options.InMemory off to use the real clock", found, waiters)
	}
	return fmt.Errorf("kafkatest: the virtual clock has stopped: %s. %s", found, clockAdvice)
}
