package fairtime

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// The oracle plays a process millisecond by millisecond, and counts those in which it ran or slept.
func TestSpendCountsTheTimeThatTheProcessHad(t *testing.T) {
	const limit, ms = 10 * time.Second, time.Millisecond
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		load := []int{1, 3, 10, 60}[seed%4] // the process gets a core once in so many turns
		threads := 1 + r.IntN(8)
		sleeps := threads == 1 && r.IntN(2) == 0

		synctest.Test(t, func(t *testing.T) {
			var had time.Duration
			start := time.Now()
			played := start
			spend(t.Context(), start, limit, func() (u usage) {
				for ; played.Before(time.Now()); played = played.Add(ms) {
					switch {
					case r.IntN(load) > 0:
						u.waited += time.Duration(threads) * ms
					case sleeps && r.IntN(2) == 0:
						had += ms
					default:
						had += ms
						u.ran += ms
						u.waited += time.Duration(threads-1) * ms
					}
				}
				return u
			})

			// A last, short step can be half free by chance, and then counts in full.
			assert.InDelta(t, limit, had, float64(step/2), "seed %d", seed)
			if load == 1 {
				assert.Equal(t, limit, time.Since(start), "seed %d", seed)
			}
		})
	}
}

func TestSpend(t *testing.T) {
	const limit = 10 * time.Second
	for name, c := range map[string]struct {
		each  usage
		delay time.Duration // of the first measurement
		want  time.Duration
	}{
		"a deadlock":                   {want: limit},
		"short delays":                 {each: usage{waited: step / 10}, want: limit},
		"a loop on all cores":          {each: usage{8 * step, 20 * step}, want: limit},
		"a stall":                      {delay: time.Hour, want: time.Hour + limit - step},
		"loops that starve the ticker": {each: usage{ran: limit}, delay: limit - step, want: limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			spend(t.Context(), start, limit, func() usage {
				time.Sleep(c.delay)
				c.delay = 0
				return c.each
			})
			assert.Equal(t, c.want, time.Since(start), name)
		})
	}
}

func TestWithTimeout(t *testing.T) {
	ctx, cancel := WithTimeout(t.Context(), time.Millisecond)
	<-ctx.Done()
	cancel()
	assert.Equal(t, context.DeadlineExceeded, ctx.Err())
	_, isOnWallClock := ctx.Deadline()
	assert.False(t, isOnWallClock)

	ctx, cancel = WithTimeout(t.Context(), time.Hour)
	assert.NoError(t, ctx.Err())
	cancel()
	assert.Equal(t, context.Canceled, ctx.Err())
}

func TestWithTimeoutIgnoresTheMachineInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := WithTimeout(t.Context(), time.Hour)
		defer cancel()
		deadline, _ := ctx.Deadline()
		assert.Equal(t, time.Hour, time.Until(deadline))
	})
}
