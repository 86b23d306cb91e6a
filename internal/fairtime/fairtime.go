// Package fairtime has time limits for a learner's code. They count the time that this process and
// its descendants run or sleep, but not the time that they wait for a core of a busy machine.
// Only Linux reports that of descendants; elsewhere, waiting for one counts as sleeping.
package fairtime

import (
	"context"
	"errors"
	"os"
	"time"
)

// step is the interval between measurements. A stall of this process counts as at most two steps.
const step = 250 * time.Millisecond

// WithTimeout is like [context.WithTimeout], but the context has no deadline on the wall clock.
func WithTimeout(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	// Only the virtual clock of testing/synctest has no monotonic reading. No load affects it.
	if now := time.Now(); now == now.Round(0) { //nolint:staticcheck // Equal ignores that reading
		return context.WithTimeout(parent, limit)
	}

	ctx, cancel := context.WithCancelCause(parent)
	start, cpu := time.Now(), CPUTime()

	// Hundreds of spinning goroutines delay a measurement far longer than this shortcut.
	shortcut := time.AfterFunc(limit, func() {
		if CPUTime()-cpu >= limit {
			cancel(context.DeadlineExceeded)
		}
	})
	go func() {
		defer shortcut.Stop()
		spend(ctx, start, limit, (&meter{proc: os.DirFS("/proc"), cpu: cpu}).read)
		cancel(context.DeadlineExceeded)
	}()
	return limited{ctx}, func() { cancel(nil) }
}

type limited struct{ context.Context }

func (c limited) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// spend returns when the process has had the time left since last, or when ctx is done.
func spend(ctx context.Context, last time.Time, left time.Duration, read func() usage) {
	for left > 0 {
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(left, step)):
		}

		u, wall := read(), time.Since(last)
		last = last.Add(wall)

		// Threads also wait for each other, so the time that they ran always counts.
		had := max(u.ran, min(wall-u.waited, 2*step))
		if had >= wall/2 { // even an idle machine has delays, such as for the reader of a pipe
			had = wall
		}
		left -= had
	}
}
