package admission

import (
	"sync"
	"time"
)

// ConnLimiter limits the number of connections, each of which occupies a Slot. It is safe for concurrent use.
type ConnLimiter struct {
	limit   int
	now     func() time.Time
	onLimit func() // called when the limit causes a connection to be rejected or evicted

	mu         sync.Mutex
	reserved   int   // extra slots beyond the limit, for other brokers and one admin client
	operator   *Slot // the admin connection that was admitted beyond the limit, or nil
	all        map[*Slot]bool
	perAddress map[string]int // connection count by client address
}

// NewConnLimiter returns a connection limiter that admits up to limit connections. It reads the time by calling now.
func NewConnLimiter(limit int, now func() time.Time) *ConnLimiter {
	return &ConnLimiter{limit: limit, now: now, onLimit: func() {}, all: map[*Slot]bool{}, perAddress: map[string]int{}}
}

// OnLimit sets a callback that runs whenever the limit causes a connection to be rejected or evicted. Call it before the first Enter.
func (p *ConnLimiter) OnLimit(f func()) { p.onLimit = f }

// Reserve sets the number of extra slots beyond the connection limit, so that other brokers and one admin client can
// still connect. Slots are assigned before authentication, so an ordinary client may get a reserved slot. The caller
// must detect that with Slot.Spare and close the connection.
func (p *ConnLimiter) Reserve(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reserved = n
}

// Slot is the slot that one connection occupies in a connection limiter.
type Slot struct {
	places     *ConnLimiter
	address    string
	evict      func()
	pinned     bool
	inFlight   int // number of requests in flight
	sawRequest bool
	idleSince  time.Time
	released   bool
	reserved   bool
	transfers  [2]transfer // progress of the current read and the current write, indexed by Direction
}

// Enter acquires a slot for a connection from the given address, or returns nil if none is available. The evict
// callback must close the connection without blocking.
//
// At the connection limit, Enter evicts another connection to make room, preferably an idle one. Among those, it
// prefers the address with the most connections, then a connection that never sent a request, then the longest idle. A
// busy connection is evicted only if its address holds more than half of the slots.
func (p *ConnLimiter) Enter(address string, evict func()) *Slot {
	p.mu.Lock()
	var victim *Slot
	if len(p.all) >= p.limit {
		if victim = p.pickVictim(); victim == nil && len(p.all) >= p.limit+p.reserved {
			p.mu.Unlock()
			p.onLimit()
			return nil
		}
		if victim != nil {
			p.releaseSlot(victim)
		}
	}
	place := &Slot{places: p, address: address, evict: evict, idleSince: p.now(), reserved: len(p.all) >= p.limit}
	p.all[place] = true
	p.perAddress[address]++
	p.mu.Unlock()
	if victim != nil {
		victim.evict()
		p.onLimit()
	}
	return place
}

// pickVictim returns the connection to evict, or nil if none can be evicted.
func (p *ConnLimiter) pickVictim() *Slot {
	var victim *Slot
	for q := range p.all {
		if p.canEvict(q) && (victim == nil || p.evictsBefore(q, victim)) {
			victim = q
		}
	}
	return victim
}

// canEvict reports whether connection q may be closed to make room for a new one. Inter-broker connections and the
// reserved admin connection are exempt. A connection with a request in flight is also exempt, unless its client
// address uses more than half of the connection limit.
func (p *ConnLimiter) canEvict(q *Slot) bool {
	return !q.pinned && q != p.operator && (q.inFlight == 0 || 2*p.perAddress[q.address] > p.limit)
}

// evictsBefore reports whether a should be evicted before b.
func (p *ConnLimiter) evictsBefore(a, b *Slot) bool {
	switch {
	case (a.inFlight > 0) != (b.inFlight > 0):
		return a.inFlight == 0
	case p.perAddress[a.address] != p.perAddress[b.address]:
		return p.perAddress[a.address] > p.perAddress[b.address]
	case a.sawRequest != b.sawRequest:
		return !a.sawRequest
	}
	return a.idleSince.Before(b.idleSince)
}

func (p *ConnLimiter) releaseSlot(q *Slot) {
	if q.released {
		return
	}
	q.released = true
	if p.operator == q {
		p.operator = nil
	}
	delete(p.all, q)
	p.perAddress[q.address]--
	if p.perAddress[q.address] == 0 {
		delete(p.perAddress, q.address)
	}
}

// Taken returns the number of occupied slots.
func (p *ConnLimiter) Taken() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all)
}

// Spare reports whether the connection uses one of the reserved slots beyond the connection limit; see
// [ConnLimiter.Reserve]. It returns false once the connection count is back within the limit.
func (q *Slot) Spare() bool {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	q.reserved = q.reserved && len(q.places.all) > q.places.limit
	return q.reserved
}

// ClaimAdminSlot tries to claim the admin slot for this connection and reports whether it succeeded. The admin slot lets one
// admin client stay connected when the broker is at its connection limit.
func (q *Slot) ClaimAdminSlot() bool {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	if q.places.operator == nil {
		q.places.operator = q
	}
	return q.places.operator == q
}

// Keep exempts the connection from eviction. It is meant for connections from other brokers.
func (q *Slot) Keep() {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	q.pinned = true
}

// Begin records that a request is in flight.
func (q *Slot) Begin() {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	q.inFlight++
	q.sawRequest = true
}

// End records the completion of a request that was registered with Begin.
func (q *Slot) End() {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	q.inFlight--
	q.idleSince = q.places.now()
}

// Leave releases the slot.
func (q *Slot) Leave() {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	q.places.releaseSlot(q)
}
