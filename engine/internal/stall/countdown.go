package stall

import (
	"sync"
	"time"
)

// Countdown is a timeout of which a stall of any length uses up at most a tenth. It needs no
// goroutine, so every request can have one.
type Countdown struct {
	step    time.Duration
	expired func()

	mu        sync.Mutex
	timer     *time.Timer // nil after Stop
	stepBegan time.Time
	left      time.Duration // as of stepBegan
}

// StartCountdown starts a countdown, which calls expired at its end unless that is nil. The
// function must not use the countdown.
func StartCountdown(timeout time.Duration, expired func()) *Countdown {
	c := &Countdown{step: max(timeout/steps, 1), expired: expired, left: timeout}
	c.mu.Lock()
	defer c.mu.Unlock()

	c.stepBegan = time.Now()
	c.timer = time.AfterFunc(c.step, c.endStep)
	return c
}

func (c *Countdown) endStep() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer == nil {
		return
	}

	c.stepBegan = time.Now()
	c.left -= c.step
	if c.left > 0 {
		c.timer.Reset(min(c.step, c.left))
	} else if c.expired != nil {
		c.expired()
	}
}

// Remaining returns the time that is left, which is 0 at the end.
func (c *Countdown) Remaining() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(0, c.left-min(time.Since(c.stepBegan), c.step))
}

// Stop releases the countdown's timer.
func (c *Countdown) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer != nil {
		c.timer.Stop()
		c.timer = nil
	}
}
