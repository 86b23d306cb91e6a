package logtest_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog/logtest"
)

// The conformance check reports a different error for each common mistake in a group commit implementation.
func TestGroupCommitRejectsWrongImplementations(t *testing.T) {
	for _, c := range []struct {
		name  string
		group func(flush func()) func()
		want  string
	}{
		{"a lock", func(flush func()) func() {
			var one sync.Mutex
			return func() { one.Lock(); defer one.Unlock(); flush() }
		}, "should share the next one"},
		{"no lock", func(flush func()) func() { return flush }, "two flushes ran at the same time"},
		{"joins the flush in flight", func(flush func()) func() {
			var mu sync.Mutex
			var running chan struct{}
			return func() {
				mu.Lock()
				if done := running; done != nil {
					mu.Unlock()
					<-done
					return
				}
				done := make(chan struct{})
				running = done
				mu.Unlock()
				flush()
				mu.Lock()
				running = nil
				mu.Unlock()
				close(done)
			}
		}, "the caller's write may be lost"},
		{"nobody waits", func(func()) func() { return func() {} }, "commit returned before"},
	} {
		t.Run(c.name, func(t *testing.T) { require.ErrorContains(t, logtest.TestGroupCommit(c.group), c.want) })
	}
}

// commitWithCond implements group commit with a condition variable: any waiting caller may run the next flush.
func commitWithCond(flush func()) func() {
	cond := sync.NewCond(new(sync.Mutex))
	started, finished := 0, 0
	return func() {
		cond.L.Lock()
		defer cond.L.Unlock()
		for need := started + 1; finished < need; {
			if started > finished {
				cond.Wait()
				continue
			}
			started++
			cond.L.Unlock()
			flush()
			cond.L.Lock()
			finished++
			cond.Broadcast()
		}
	}
}

// commitWithLeader implements group commit by having the first caller in each group flush for the whole group.
func commitWithLeader(flush func()) func() {
	var mu, flushMu sync.Mutex
	var open chan struct{}
	return func() {
		mu.Lock()
		if done := open; done != nil {
			mu.Unlock()
			<-done
			return
		}
		open = make(chan struct{})
		defer close(open)
		mu.Unlock()
		flushMu.Lock()
		defer flushMu.Unlock()
		mu.Lock()
		open = nil
		mu.Unlock()
		flush()
	}
}

func TestGroupCommitAcceptsCorrectImplementations(t *testing.T) {
	var stall sync.Once
	for name, group := range map[string]func(func()) func(){
		"condition variable": commitWithCond,
		"round leader":       commitWithLeader,
		"one stalled flush": func(flush func()) func() {
			return commitWithCond(func() {
				stall.Do(func() { time.Sleep(300 * time.Millisecond) })
				flush()
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.NoError(t, logtest.TestGroupCommit(group))
		})
	}
}
