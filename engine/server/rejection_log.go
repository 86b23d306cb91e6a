package server

import (
	"sync"
	"time"

	"logbook/engine/replica"
)

// rejectionLog tracks rejected connections between brokers. Rejections are normal during startup, so it logs only those
// that persist, once each.
type rejectionLog struct {
	mu     sync.Mutex
	byPeer map[replica.BrokerID]*rejection
}

type rejection struct {
	reason      string
	since, last time.Time
	logged      bool
}

// These durations are counted in heartbeat intervals. A warning is logged once connections with another broker have
// been rejected for rejectionLogAfter. The timer restarts if the reason changes, or after rejectionResetAfter without a
// rejection.
const (
	rejectionLogAfter   = 6
	rejectionResetAfter = 20
)

// record notes that a connection to or from another broker was rejected, and logs one warning if the rejections
// persist.
func (r *rejectionLog) record(b *Server, id replica.BrokerID, what string, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, text := time.Now(), why.Error()
	x := r.byPeer[id]
	if x == nil || x.reason != text || now.Sub(x.last) > rejectionResetAfter*b.cfg.HealthEvery {
		if r.byPeer == nil || len(r.byPeer) >= 1000 { // reset the map when it gets large, because unauthenticated clients can claim any broker ID
			r.byPeer = map[replica.BrokerID]*rejection{}
		}
		x = &rejection{reason: text, since: now}
		r.byPeer[id] = x
	}
	x.last = now
	if !x.logged && now.Sub(x.since) >= rejectionLogAfter*b.cfg.HealthEvery {
		x.logged = true
		b.cfg.Logger.Warn(what, "broker", b.cfg.ID, "peer", id, "error", text)
	}
}
