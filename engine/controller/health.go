package controller

import (
	"time"

	"logbook/engine/replica"
)

// Health is a failure detector. It schedules periodic heartbeats to each peer and counts consecutive misses.
type Health struct {
	every     time.Duration
	failAfter int
	peers     []replica.BrokerID
	state     map[replica.BrokerID]*peerHealth
}

type peerHealth struct {
	seq      uint64 // sequence number of the latest heartbeat
	answered bool   // a message arrived since the last heartbeat was sent
	missed   int
	next     time.Time
	sent     map[uint64]time.Time // send times of recent unanswered heartbeats
	rtt      time.Duration        // moving average of the round-trip time
}

// maxTrackedHeartbeats is the number of heartbeats whose send time is kept to measure round trips.
const maxTrackedHeartbeats = 16

// NewHealth returns a detector for all brokers except self. A peer is considered dead after failAfter missed
// heartbeats.
func NewHealth(self replica.BrokerID, brokers []replica.BrokerID, every time.Duration, failAfter int) Health {
	h := Health{every: every, failAfter: failAfter, state: map[replica.BrokerID]*peerHealth{}}
	for _, id := range brokers {
		if id != self {
			h.Add(id)
		}
	}
	return h
}

// Add starts monitoring a broker, unless it is already monitored.
func (h *Health) Add(id replica.BrokerID) {
	if h.state[id] == nil {
		h.peers = append(h.peers, id)
		h.state[id] = &peerHealth{answered: true}
	}
}

// Due returns the peers that need a heartbeat now, and those among them that missed the previous one.
func (h *Health) Due(now time.Time) (send, failed []replica.BrokerID) {
	for _, id := range h.peers {
		p := h.state[id]
		if now.Before(p.next) {
			continue
		}
		if !p.answered {
			p.missed++
			failed = append(failed, id)
		}
		p.seq++
		p.answered, p.next = false, now.Add(h.every)
		if p.sent == nil {
			p.sent = map[uint64]time.Time{}
		}
		p.sent[p.seq] = now
		delete(p.sent, p.seq-maxTrackedHeartbeats)
		send = append(send, id)
	}
	return send, failed
}

// Heard records that a message arrived from peer.
func (h *Health) Heard(peer replica.BrokerID) {
	if p := h.state[peer]; p != nil {
		p.answered, p.missed = true, 0
	}
}

// Answered records a heartbeat response and updates the round-trip time.
func (h *Health) Answered(peer replica.BrokerID, seq uint64, now time.Time) {
	p := h.state[peer]
	if p == nil {
		return
	}
	if sent, ok := p.sent[seq]; ok {
		// Update the moving average of the round-trip time. The new sample has weight 1/2, so outliers fade quickly.
		p.rtt = (p.rtt + now.Sub(sent)) / 2
		delete(p.sent, seq)
	}
}

// RoundTripTime returns how long a heartbeat round trip to a broker takes, as a moving average.
func (h *Health) RoundTripTime(id replica.BrokerID) time.Duration {
	if p := h.state[id]; p != nil {
		return p.rtt
	}
	return 0
}

// SendNow makes the next heartbeat due immediately, for every peer that has answered its previous heartbeat.
func (h *Health) SendNow(now time.Time) {
	for _, p := range h.state {
		if p.answered {
			p.next = now
		}
	}
}

// Alive reports whether a broker has missed fewer than failAfter consecutive heartbeats.
func (h *Health) Alive(id replica.BrokerID) bool {
	p := h.state[id]
	return p == nil || p.missed < h.failAfter
}

// Next returns when the next heartbeat is due.
func (h *Health) Next() time.Time {
	var next time.Time
	for _, p := range h.state {
		next = Earlier(next, p.next)
	}
	return next
}

// Missed returns a peer's consecutive missed heartbeats and the sequence number of the latest heartbeat.
func (h *Health) Missed(id replica.BrokerID) (missed int, seq uint64) {
	if p := h.state[id]; p != nil {
		return p.missed, p.seq
	}
	return 0, 0
}
