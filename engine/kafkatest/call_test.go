package kafkatest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/kafkatest"
)

// runName returns the name of a run of a sweep in a top-level test, such as "save-1/timeout".
func runName(t testing.TB) string {
	_, name, _ := strings.Cut(t.Name(), "/")
	return name
}

func TestACallTimesOut(t *testing.T) {
	t.Parallel()
	for limit, want := range map[time.Duration]time.Duration{
		0:               90 * time.Second,
		2 * time.Second: 2 * time.Second,
		2 * time.Minute: 2 * time.Minute,
		time.Hour:       90 * time.Second,
	} {
		var took time.Duration
		sweepJob(func(_ *kafkatest.Run, p *kafkatest.Process) error {
			ctx, cancel := context.WithTimeout(p.Ctx, limit)
			defer cancel()
			if limit == 0 {
				ctx = p.Ctx
			}

			began := time.Now()
			err := p.Call(ctx, "save", "x", nil)
			if errors.Is(err, context.DeadlineExceeded) {
				p.Do(func() { took = time.Since(began) })
			}
			return err
		})(t, virtual)
		assert.Equal(t, want, took.Round(time.Second), "with a limit of %v", limit)
	}
}

func TestConcurrentCallsAreNumberedByDetail(t *testing.T) {
	t.Parallel()
	var failed []int
	kafkatest.Sweep(t, virtual, func(t testing.TB, r *kafkatest.Run) {
		if r.Fault != "" && r.Fault != kafkatest.LostResponse {
			t.Skip("one fault is enough")
		}
		r.Job(func(p *kafkatest.Process) error {
			var workers sync.WaitGroup
			for _, n := range []int{3, 1, 4, 2} {
				workers.Go(func() {
					if p.Call(p.Ctx, "save", fmt.Sprint(n), nil) != nil {
						p.Do(func() { failed = append(failed, n) })
					}
				})
			}
			workers.Wait()
			return nil
		})
	})
	assert.Equal(t, []int{1, 2, 3, 4}, failed)
}

func TestRetriesWithoutAPauseLastAsLongAsTheOutage(t *testing.T) {
	t.Parallel()
	var took time.Duration
	sweepJob(func(r *kafkatest.Run, p *kafkatest.Process) error {
		began := time.Now()
		for p.Ctx.Err() == nil && p.Call(p.Ctx, "save", "x", nil) != nil {
		}
		if r.Fault == kafkatest.Outage {
			p.Do(func() { took = time.Since(began) })
		}
		return nil
	})(t, kafkatest.Options{InMemory: true, SweepOutage: 7 * time.Second})
	assert.Equal(t, 7*time.Second, took.Round(time.Second))
}

func TestCallsUnderAMutexStayInVirtualTime(t *testing.T) {
	t.Parallel()
	kafkatest.Sweep(t, virtual, func(t testing.TB, r *kafkatest.Run) {
		if r.Fault == kafkatest.CrashBefore {
			t.Skip("this call hangs, so it needs the real clock")
		}
		r.Job(func(p *kafkatest.Process) error {
			var mu sync.Mutex
			var workers sync.WaitGroup
			for _, order := range orders[:2] {
				workers.Go(func() {
					mu.Lock()
					defer mu.Unlock()
					p.Call(p.Ctx, "save", order, nil)
				})
			}
			workers.Wait()
			return nil
		})
		assert.True(t, inVirtualTime())
	})
}
