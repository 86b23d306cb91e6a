package stall

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestClockLeavesOutStalls(t *testing.T) {
	start := time.Unix(1e9, 0)
	now := start
	c := &Clock{now: func() time.Time { return now }, stop: make(chan struct{}), lastTick: start}
	for _, step := range []struct {
		name       string
		real, want time.Duration
		then       func()
	}{
		{"a tick on time", tickEvery, tickEvery, c.tick},
		{"a slightly late tick", maxGap, maxGap, c.tick},
		{"a reading after a stall, before the tick", time.Hour, maxGap, func() {}},
		{"the overdue tick", time.Second, 0, c.tick},
		{"the next tick", tickEvery, tickEvery, c.tick},
		{"a stall before Stop", time.Second, maxGap, c.Stop},
		{"after Stop", time.Hour, time.Hour, c.Stop},
	} {
		before := c.Now()
		now = now.Add(step.real)
		assert.Equal(t, step.want, c.Now().Sub(before), step.name)
		step.then()
		assert.Equal(t, step.want, c.Now().Sub(before), step.name)
	}
}

func TestClockKeepsTimeWithoutStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClock()
		defer c.Stop()
		time.Sleep(time.Minute)
		assert.Zero(t, time.Since(c.Now()))
	})
}
