package logtest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// groupCommitAttempts is how many times the performance checks are tried, so that a brief machine stall does not fail
// a correct implementation.
const groupCommitAttempts = 8

// TestGroupCommit checks an implementation of group commit, in which concurrent writers share one flush (fsync).
// newCommit is given the flush function and returns the commit function that writers call. The test may call newCommit
// more than once.
//
// A call to commit may return only after a flush that started after the call has finished. Flushes must not overlap.
//
// With 64 writers, at least 8 commits must share a flush on average, and p99 latency must be no worse than with a
// mutex around flush. These two performance checks need to pass in only one of several runs.
func TestGroupCommit(newCommit func(flush func()) (commit func())) error {
	baseline := sync.OnceValue(func() commitRun { return driveCommits(lockedFlush) })
	var err error
	for range groupCommitAttempts {
		switch run := driveCommits(newCommit); {
		case run.err != nil:
			return run.err
		case run.perFlush < 8:
			err = fmt.Errorf("%.1f commits per flush, want at least 8: writers that wait during a flush should share the next one", run.perFlush)
			// Fail without a retry if no commits shared a flush. That points to a wrong implementation, not to a slow machine.
			if run.perFlush <= 1 {
				return err
			}
		case run.p99 > baseline().p99:
			err = fmt.Errorf("p99 commit latency is %v, want at most the %v measured without group commit: each flush should serve all waiting writers",
				run.p99, baseline().p99)
		default:
			return nil
		}
	}
	return err
}

// lockedFlush returns a commit function that flushes once per call, under a mutex. It is the performance baseline for
// group commit.
func lockedFlush(flush func()) func() {
	var mu sync.Mutex
	return func() {
		mu.Lock()
		defer mu.Unlock()
		flush()
	}
}

type commitRun struct {
	perFlush float64
	p99      time.Duration // commit latency
	err      error
}

// driveCommits runs 64 concurrent callers that commit five times each.
func driveCommits(group func(func()) func()) (r commitRun) {
	const callers, each = 64, 5
	var order, covered, flushes, running atomic.Int64
	var overlap, early atomic.Bool
	commit := group(func() {
		began := order.Add(1)
		if running.Add(1) > 1 {
			overlap.Store(true)
		}
		time.Sleep(time.Millisecond) // simulated fsync
		running.Add(-1)
		flushes.Add(1)
		covered.Store(began)
	})
	var mu sync.Mutex
	var times []time.Duration
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for range each {
				called, began := order.Add(1), time.Now()
				commit()
				took := time.Since(began)
				if covered.Load() < called {
					early.Store(true)
				}
				mu.Lock()
				times = append(times, took)
				mu.Unlock()
			}
		})
	}
	all.Wait()
	slices.Sort(times)
	switch {
	case overlap.Load():
		r.err = errors.New("two flushes ran at the same time; group commit must run them one at a time")
	case early.Load():
		r.err = errors.New("commit returned before a new flush had started and finished, so the caller's write may be lost")
	case flushes.Load() == 0:
		r.err = errors.New("commit never called flush, so no write was made durable")
	default:
		r.perFlush = float64(len(times)) / float64(flushes.Load())
		r.p99 = times[len(times)*99/100]
	}
	return r
}
