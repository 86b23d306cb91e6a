package stall

import (
	"context"
	"time"
)

// steps is the number of consecutive timers that make up a timeout.
const steps = 10

// WithTimeout is like context.WithTimeout, except that a stall of any length uses up at most a tenth of the timeout. It
// suits short waits that end in an incomplete result rather than an error.
//
// The context has no deadline. After the timeout its error is context.Canceled, and its cause context.DeadlineExceeded.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return withTimeout(parent, timeout, time.After)
}

func withTimeout(parent context.Context, timeout time.Duration, after func(time.Duration) <-chan time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		for range steps {
			select {
			case <-after(timeout / steps):
			case <-ctx.Done():
				return
			}
		}
		cancel(context.DeadlineExceeded)
	}()
	return ctx, func() { cancel(nil) }
}
