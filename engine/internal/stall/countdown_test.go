package stall

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestCountdownExpiresOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, timeout := range []time.Duration{1, 19, time.Second + 7} {
			StartCountdown(timeout, func() { t.Error("a stopped countdown expired") }).Stop()

			began := time.Now()
			expired := make(chan struct{})
			c := StartCountdown(timeout, func() { close(expired) })
			time.Sleep(timeout / 3)
			assert.Equal(t, timeout-timeout/3, c.Remaining())

			<-expired
			assert.Equal(t, timeout, time.Since(began))
			assert.Zero(t, c.Remaining())
		}
	})
}

func TestCountdownLeavesOutAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartCountdown(10*time.Second, nil)
		defer c.Stop()

		c.timer.Reset(time.Hour) // a stall delays the timer
		time.Sleep(time.Hour - time.Second)
		assert.Equal(t, 9*time.Second, c.Remaining())

		time.Sleep(3 * time.Second)
		assert.Equal(t, 7*time.Second, c.Remaining())
	})
}
