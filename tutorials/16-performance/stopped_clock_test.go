//go:build exhaustive

package lesson

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func TestLongestWaitOfAnswersThatStopTheVirtualClock(t *testing.T) {
	const (
		noResult = `(?s)no result after five seconds.*Set realClock to true.*--- SKIP`
		measured = `On the real clock.*\nlongest wait: .*\n--- PASS`
	)

	for _, c := range []struct {
		name        string
		newCommit   func(flush func()) func()
		onRealClock string
	}{
		{"a mutex held during the flush", holding(new(sync.Mutex)), measured},
		{"a spin lock", holding(new(spinLock)), measured},
		{"a package-level channel", holding(packageLevelLock), measured},
		{"a deadlock on a mutex", commitWith(lockTwice), timedOut},
		{"an infinite loop", commitWith(spinForever), timedOut},
	} {
		t.Run(c.name+", virtual clock", func(t *testing.T) {
			checkLongestWait(t, c.newCommit, false, noResult)
		})
		t.Run(c.name+", real clock", func(t *testing.T) {
			checkLongestWait(t, c.newCommit, true, c.onRealClock)
		})
	}
}

// holding returns a correct group commit whose callers queue for a lock that is held during flush.
func holding(lock sync.Locker) func(func()) func() {
	return func(flush func()) func() {
		var started atomic.Int64
		return func() {
			needed := started.Load() + 1
			lock.Lock()
			defer lock.Unlock()

			if started.Load() < needed {
				started.Add(1)
				flush()
			}
		}
	}
}

type spinLock struct{ held atomic.Bool }

func (l *spinLock) Lock() {
	for !l.held.CompareAndSwap(false, true) {
		runtime.Gosched()
	}
}

func (l *spinLock) Unlock() { l.held.Store(false) }

type channelLock chan struct{}

func (l channelLock) Lock()   { l <- struct{}{} }
func (l channelLock) Unlock() { <-l }

var packageLevelLock = make(channelLock, 1)

func lockTwice() {
	var mu sync.Mutex
	for range 2 {
		mu.Lock()
	}
}

func spinForever() {
	var stop atomic.Bool
	for !stop.Load() {
		runtime.Gosched()
	}
}
