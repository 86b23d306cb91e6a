package server

import (
	"encoding/json"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"logbook/engine/wire"
)

func (b *Server) connLimitMessage() string {
	return fmt.Sprintf("limit of %d connections reached; close some or raise LOGBOOK_MAX_CONNECTIONS", b.cfg.MaxConnections)
}

// onConnLimit counts a connection that was rejected or evicted because of the limit, and warns at most once a minute.
func (b *Server) onConnLimit() {
	var n int64
	b.counters.update(func(c *Counters) { c.Refused++; n = c.Refused })
	if b.connLimitWarning.allow() {
		b.cfg.Logger.Warn("connection limit reached: closing idle connections or rejecting new ones; raise LOGBOOK_MAX_CONNECTIONS",
			"broker", b.cfg.ID, "limit", b.cfg.MaxConnections, "dropped", n)
	}
}

// reclaimMemory closes a stalled connection to free memory for waiting requests.
func (b *Server) reclaimMemory() {
	if (b.slots.EvictStalled() || b.kafka.EvictStalled()) && b.memoryWarning.allow() {
		b.cfg.Logger.Warn("request memory exhausted: closing connections that stalled during a request or response", "broker", b.cfg.ID, "bytes", b.cfg.MaxMemory)
	}
}

// warningLimiter limits a warning to once a minute.
type warningLimiter struct{ last atomic.Int64 } // time of the last warning, in Unix nanoseconds

func (o *warningLimiter) allow() bool {
	now, last := time.Now().UnixNano(), o.last.Load()
	return now-last >= int64(time.Minute) && o.last.CompareAndSwap(last, now)
}

// mayKeepSlot enforces the connection limit: it reports whether a connection may stay open after its first request.
// Only two kinds of connection may exceed the limit: other brokers, which must then authenticate, and a single loopback
// client, which is assumed to be an admin tool.
func (s *session) mayKeepSlot(e wire.Envelope) bool {
	if !s.slot.Spare() {
		return true
	}
	var h wire.Hello
	if e.Type == "vouch" || e.Type == "hello" && json.Unmarshal(e.Payload, &h) == nil && h.Broker != 0 {
		return true
	}
	host, _, _ := net.SplitHostPort(s.net.RemoteAddr().String())
	return net.ParseIP(host).IsLoopback() && s.slot.ClaimAdminSlot()
}
