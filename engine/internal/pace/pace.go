// Package pace throttles bulk transfers, such as replica catch-up, to a byte rate.
package pace

import (
	"sync"
	"time"
)

// Pace is a shared rate limiter in bytes per second. It is safe for concurrent use.
type Pace struct {
	rate func() int64

	mu            sync.Mutex
	reservedUntil time.Time // when all transfers admitted so far will have finished at the configured rate
}

// New returns a limiter that calls rate() before each transfer to get the limit in bytes per second. 0 means no limit.
func New(rate func() int64) *Pace { return &Pace{rate: rate} }

// Take schedules a transfer of the given number of bytes under the rate limit. It returns the time at which the caller
// may start sending, and the time at which the next transfer may start.
func (p *Pace) Take(now time.Time, bytes int) (from, until time.Time) {
	rate := p.rate()
	if rate <= 0 {
		return now, now
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.reservedUntil.Before(now) {
		p.reservedUntil = now
	}
	from = p.reservedUntil
	p.reservedUntil = from.Add(time.Duration(float64(bytes) / float64(rate) * float64(time.Second)))
	return from, p.reservedUntil
}
