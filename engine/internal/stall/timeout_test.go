package stall

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestWithTimeoutLeavesOutStalls(t *testing.T) {
	for _, c := range []struct {
		name   string
		stalls map[int]time.Duration // by the number of the timer that they delay
		want   time.Duration
	}{
		{"no stall", nil, time.Second},
		{"a stall at the start", map[int]time.Duration{0: time.Hour}, time.Hour + 900*time.Millisecond},
		{"two stalls", map[int]time.Duration{3: time.Hour, 4: time.Minute}, time.Hour + time.Minute + 800*time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, timer := time.Now(), -1
				ctx, cancel := withTimeout(t.Context(), time.Second, func(d time.Duration) <-chan time.Time {
					timer++
					return time.After(max(d, c.stalls[timer]))
				})
				defer cancel()
				<-ctx.Done()
				assert.Equal(t, c.want, time.Since(start))
				assert.ErrorIs(t, context.Cause(ctx), context.DeadlineExceeded)
			})
		})
	}
}

func TestWithTimeoutEndsWhenCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // fails if a goroutine is left behind
		parent, cancelParent := context.WithCancel(t.Context())
		child, cancelChild := WithTimeout(parent, time.Second)
		defer cancelChild()
		cancelParent()
		assert.ErrorIs(t, context.Cause(child), context.Canceled)

		ctx, cancel := WithTimeout(context.Background(), time.Second)
		cancel()
		assert.ErrorIs(t, context.Cause(ctx), context.Canceled)
	})
}
