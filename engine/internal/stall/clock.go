// Package stall keeps a stall of this process, as on a busy machine or at a breakpoint, from looking like a failure of
// a broker.
package stall

import (
	"sync"
	"time"
)

const (
	tickEvery = 10 * time.Millisecond
	maxGap    = 30 * time.Millisecond // the most that the clock advances between two ticks
)

// Clock measures the time during which the process runs. A goroutine ticks at short intervals, and the clock stands
// still while a tick is overdue. It never makes up for that time, so it is unsuitable for timestamps.
type Clock struct {
	now  func() time.Time
	stop chan struct{}

	mu       sync.Mutex
	lastTick time.Time
	stalled  time.Duration // total time left out before lastTick
	stopped  bool
}

// NewClock starts a clock at the current time. Call Stop to release its goroutine.
func NewClock() *Clock {
	c := &Clock{now: time.Now, stop: make(chan struct{}), lastTick: time.Now()}
	go func() {
		ticker := time.NewTicker(tickEvery)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				c.tick()
			case <-c.stop:
				return
			}
		}
	}()
	return c
}

// Now returns the current time minus all stalls so far.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	return now.Add(-c.stalledAt(now))
}

// Stop ends the detection of stalls. The clock then advances in real time.
func (c *Clock) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.stopped {
		c.stalled, c.stopped = c.stalledAt(c.now()), true
		close(c.stop)
	}
}

func (c *Clock) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	c.stalled, c.lastTick = c.stalledAt(now), now
}

// stalledAt returns the total time left out, including the stall in progress. c.mu must be held.
func (c *Clock) stalledAt(now time.Time) time.Duration {
	if c.stopped {
		return c.stalled
	}
	return c.stalled + max(0, now.Sub(c.lastTick)-maxGap)
}
