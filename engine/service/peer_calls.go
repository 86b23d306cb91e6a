package service

import (
	"maps"
	"slices"
	"sync"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
)

// peerCalls tracks in-flight requests to other brokers.
type peerCalls struct {
	s *Service

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]*peerCall
	closed  bool
}

type peerCall struct {
	to    BrokerID
	timer *schedule.Timer
	done  func(PeerMessage, error)
}

// call sends a request to another broker with the given timeout, and invokes the callback exactly once.
func (c *peerCalls) call(limit time.Duration, to BrokerID, request func(id uint64) PeerMessage, done func(PeerMessage, error)) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		done(nil, ErrClosed)
		return
	}
	c.lastID++
	id := c.lastID
	c.waiting[id] = &peerCall{to: to, done: done, timer: c.s.after(limit, func() {
		c.complete(id, nil, unavailable("request to broker %d timed out", to))
	})}
	c.mu.Unlock()
	if err := c.s.cfg.Send(to, request(id)); err != nil {
		c.complete(id, nil, unavailable("broker %d cannot be reached: %w", to, err))
	}
}

// complete finishes a call, unless it has already finished.
func (c *peerCalls) complete(id uint64, m PeerMessage, err error) {
	c.mu.Lock()
	w := c.waiting[id]
	delete(c.waiting, id)
	c.mu.Unlock()
	if w != nil {
		c.s.timers.Stop(w.timer)
		w.done(m, err)
	}
}

func (c *peerCalls) onResponse(from BrokerID, id uint64, m PeerMessage) {
	c.mu.Lock()
	w := c.waiting[id]
	c.mu.Unlock()
	if w != nil && w.to == from {
		c.complete(id, m, nil)
	}
}

// failAll fails the in-flight requests to the given broker, or to all brokers if the ID is 0.
func (c *peerCalls) failAll(peer BrokerID, err error) {
	c.mu.Lock()
	ids := slices.Sorted(maps.Keys(c.waiting))
	ids = slices.DeleteFunc(ids, func(id uint64) bool { return peer != replica.None && c.waiting[id].to != peer })
	c.mu.Unlock()
	for _, id := range ids {
		c.complete(id, nil, err)
	}
}

func (c *peerCalls) onDisconnect(peer BrokerID, why string) {
	c.failAll(peer, unavailable("broker %d cannot be reached: %s", peer, why))
}

func (c *peerCalls) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.failAll(replica.None, ErrClosed)
}
