package controller

import (
	"maps"
	"slices"
	"time"

	"logbook/engine/replica"
)

// Calls tracks in-flight requests to other brokers. The zero value is ready to use.
type Calls struct {
	last    uint64
	waiting map[uint64]*call
}

type call struct {
	to       replica.BrokerID
	deadline time.Time
	done     func(reply Message, failed string) // called with the response, or with nil and the reason for the failure
}

// Begin registers an in-flight request to a broker, and returns the request's id. A zero deadline means no timeout.
func (c *Calls) Begin(to replica.BrokerID, deadline time.Time, done func(Message, string)) uint64 {
	if c.waiting == nil {
		c.waiting = map[uint64]*call{}
	}
	c.last++
	c.waiting[c.last] = &call{to, deadline, done}
	return c.last
}

// Answer passes a response to the callback of the matching request, if any.
func (c *Calls) Answer(from replica.BrokerID, id uint64, m Message) {
	if w := c.waiting[id]; w != nil && w.to == from {
		delete(c.waiting, id)
		w.done(m, "")
	}
}

// failMatching fails the in-flight requests that match the filter, oldest first.
func (c *Calls) failMatching(why string, filter func(*call) bool) {
	for _, id := range slices.Sorted(maps.Keys(c.waiting)) {
		if w := c.waiting[id]; w != nil && filter(w) {
			delete(c.waiting, id)
			w.done(nil, why)
		}
	}
}

// Lost fails all calls to a broker with the given reason.
func (c *Calls) Lost(to replica.BrokerID, why string) {
	c.failMatching(why, func(w *call) bool { return w.to == to })
}

// Expire fails the calls whose deadline has passed.
func (c *Calls) Expire(now time.Time) {
	c.failMatching("request timed out", func(w *call) bool { return !w.deadline.IsZero() && !now.Before(w.deadline) })
}

// Next returns the earliest deadline, or the zero time if there is none.
func (c *Calls) Next() time.Time {
	var next time.Time
	for _, w := range c.waiting {
		next = Earlier(next, w.deadline)
	}
	return next
}

// Earlier returns the earlier of two times, treating the zero time as never.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
