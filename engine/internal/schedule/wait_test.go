package schedule_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/schedule"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()

		assert.NoError(t, schedule.Sleep(ctx, time.Second))
		assert.Equal(t, time.Second, time.Since(start))

		assert.ErrorIs(t, schedule.Sleep(ctx, time.Hour), context.DeadlineExceeded)
		assert.Equal(t, time.Minute, time.Since(start))
	})
}

func TestAwait(t *testing.T) {
	value, err := schedule.Await(t.Context(), func(done func(int, error)) { done(7, io.EOF) })
	assert.Equal(t, 7, value)
	assert.ErrorIs(t, err, io.EOF)

	ctx, cancel := context.WithCancel(t.Context())
	var finish func(int, error)
	value, err = schedule.Await(ctx, func(done func(int, error)) {
		finish = done
		cancel()
	})
	assert.Zero(t, value)
	assert.ErrorIs(t, err, context.Canceled)
	finish(7, nil) // a late callback must not block
}

func TestInterruptibly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		finished := 0
		work := func() (string, error) {
			time.Sleep(time.Minute)
			finished++
			return "result", nil
		}

		value, err := schedule.Interruptibly(ctx, work)
		assert.Equal(t, "result", value)
		assert.NoError(t, err)

		for range 2 { // the first call is abandoned, and the second never starts
			value, err = schedule.Interruptibly(ctx, work)
			assert.Empty(t, value)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		}
		synctest.Sleep(time.Hour)
		assert.Equal(t, 2, finished)
	})
}
