package service

import "time"

// Clock drives a Service's timers in real time.
type Clock struct{ wake chan struct{} }

// NewClock returns a Clock. Pass its Wake method as Config.Wake.
func NewClock() *Clock { return &Clock{wake: make(chan struct{}, 1)} }

// Wake makes Run recompute the time of the next tick.
func (c *Clock) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run calls a service's Tick when it is due, until quit is closed.
func (c *Clock) Run(s *Service, quit <-chan struct{}) {
	for {
		var due <-chan time.Time
		var timer *time.Timer
		if next := s.Next(); !next.IsZero() {
			timer = time.NewTimer(max(0, next.Sub(s.Now())))
			due = timer.C
		}
		select {
		case <-quit:
		case <-c.wake:
		case <-due:
		}
		if timer != nil {
			timer.Stop()
		}
		select {
		case <-quit:
			return
		default:
			s.Tick()
		}
	}
}
