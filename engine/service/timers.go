package service

import (
	"time"

	"logbook/engine/internal/schedule"
)

// Now returns the current time on the service's clock.
func (s *Service) Now() time.Time { return s.now() }

// livenessNow returns the time on the clock of the controller, the lease and the replicas.
func (s *Service) livenessNow() time.Time {
	if s.cfg.LivenessClock == nil {
		return s.now()
	}
	return s.cfg.LivenessClock()
}

// Tick runs the timers that are due.
func (s *Service) Tick() {
	s.timers.Tick(s.now())
	s.node.Tick()
	s.control.tick()
}

// Next returns the time of the next Tick, or zero if no timer is set.
func (s *Service) Next() time.Time {
	next := s.node.NextTick()
	sooner := func(t time.Time) {
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	if at := s.control.nextTick.Load(); at != nil {
		sooner(*at)
	}
	if s.cfg.LivenessClock != nil && !next.IsZero() {
		next = s.now().Add(next.Sub(s.cfg.LivenessClock()))
	}
	sooner(s.timers.Next())
	return next
}

// after schedules the function f, which must not block, to run once the delay has passed.
func (s *Service) after(d time.Duration, f func()) *schedule.Timer {
	return s.timers.Set(s.now().Add(d), f)
}

// afterUnlessClosed schedules f after a delay, unless the service is closed. Periodic tasks must use it. Close runs
// all pending timers, so a task that always rescheduled itself would keep Close from returning.
func (s *Service) afterUnlessClosed(d time.Duration, f func()) {
	if !s.isClosed() {
		s.after(d, f)
	}
}
