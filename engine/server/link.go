package server

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/internal/broker/peer"
	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// link is a send-only connection to another broker, which replies over a separate connection. A link reconnects after
// failures.
type link struct {
	b       *Server
	peer    replica.BrokerID
	oldPeer atomic.Bool // the peer's release is too old, so the service exchanges no messages with it

	mu      sync.Mutex
	address string
	up      bool
	nonce   string // identifies the connection attempt in progress, if any, when the peer dials back to verify it
	queue   []service.PeerMessage
	size    int // estimated bytes in queue
	changed chan struct{}
}

// Limits of the send queue. Messages beyond them are dropped, which the peer protocol tolerates.
const (
	maxQueued      = 16_384
	maxQueuedBytes = 32 << 20
	// writeBytes is the target size for batching messages into one write.
	writeBytes = 1 << 20
)

func newLink(b *Server, peer replica.BrokerID, address string) *link {
	return &link{b: b, peer: peer, address: address, changed: make(chan struct{}, 1)}
}

func sizeOf(m service.PeerMessage) int {
	if r, ok := m.(service.ReplicaMessage); ok {
		return len(r.Message.Frames) + 100
	}
	return 1000
}

func (l *link) currentAddress() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.address
}

// setAddress changes the address for the next connection attempt.
func (l *link) setAddress(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.address = address
}

// send queues a message.
func (l *link) send(m service.PeerMessage) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.up:
		return fmt.Errorf("no connection to broker %d at %s", l.peer, l.address)
	case len(l.queue) >= maxQueued || l.size > maxQueuedBytes:
		return fmt.Errorf("broker %d is too slow: %d messages are queued for it", l.peer, len(l.queue))
	}
	l.queue = append(l.queue, m)
	l.size += sizeOf(m)
	select {
	case l.changed <- struct{}{}:
	default:
	}
	return nil
}

// dequeueBatch removes and returns the messages for the next write.
func (l *link) dequeueBatch() []service.PeerMessage {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, size := 0, 0
	for n < len(l.queue) && (n == 0 || size+sizeOf(l.queue[n]) <= writeBytes) {
		size += sizeOf(l.queue[n])
		n++
	}
	out := l.queue[:n:n]
	l.queue = l.queue[n:]
	l.size -= size
	return out
}

// setConnected records the connection state and drops the stale messages queued for the previous connection.
func (l *link) setConnected(up bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.up, l.queue, l.size = up, nil, 0
}

// run keeps the link up until the broker closes.
func (l *link) run() {
	for l.b.ctx.Err() == nil {
		c, err := l.connect()
		if err == nil {
			l.setConnected(true)
			_ = l.send(l.b.service.Introduction())
			l.probeRelease()
			err = l.sendLoop(c)
			l.setConnected(false)
			c.Close()
			l.b.service.Lost(l.peer, "connection closed")
		}
		if l.b.ctx.Err() != nil {
			return
		}
		if isMisconfiguration(err) {
			l.b.outboundRejections.record(l.b, l.peer, "cannot connect to peer; check its address, certificate and token", err)
		}
		l.b.cfg.Logger.Debug("peer is unreachable", "peer", l.peer, "address", l.currentAddress(), "error", err)
		_ = schedule.Sleep(l.b.ctx, l.b.cfg.HealthEvery/2)
	}
}

// isMisconfiguration reports whether a connection error will persist until an operator fixes the configuration.
func isMisconfiguration(err error) bool {
	we, ok := errors.AsType[*wire.Error](err)
	_, mismatch := errors.AsType[*wire.StrangerError](err)
	_, other := errors.AsType[*wrongPeerError](err)
	return (ok && we.Code == wire.Unauthorized) || mismatch || other
}

// wrongPeerError reports that the broker at a peer's address has an unexpected ID.
type wrongPeerError struct {
	address     string
	got, wanted wire.BrokerID
}

func (e *wrongPeerError) Error() string {
	return fmt.Sprintf("the broker at %s has ID %d, expected %d; check LOGBOOK_PEERS", e.address, e.got, e.wanted)
}

func (l *link) connect() (*wire.Conn, error) {
	ctx, cancel := context.WithTimeout(l.b.ctx, max(4*l.b.cfg.HealthEvery, 400*time.Millisecond))
	defer cancel()
	d := wire.Dialer{
		Hello: wire.Hello{
			Client: fmt.Sprint("logbook broker ", l.b.cfg.ID), Token: cmp.Or(l.b.cfg.PeerToken, l.b.cfg.Token), Broker: wire.BrokerID(l.b.cfg.ID), Nonce: l.newNonce(),
		},
		TLS: l.b.cfg.PeerTLS, Dial: l.b.cfg.Dial,
	}
	defer l.clearNonce()
	address := l.currentAddress()
	c, err := d.Connect(ctx, address)
	if err != nil {
		return nil, err
	}
	if c.Server.Broker != wire.BrokerID(l.peer) {
		c.Close()
		return nil, &wrongPeerError{address, c.Server.Broker, wire.BrokerID(l.peer)}
	}
	return c, nil
}

// sendLoop sends queued messages until the connection fails.
func (l *link) sendLoop(c *wire.Conn) error {
	var encoder peer.Encoder
	for {
		messages := l.dequeueBatch()
		if len(messages) == 0 {
			select {
			case <-l.changed:
				continue
			case <-c.Done():
				return c.Err()
			case <-l.b.ctx.Done():
				return context.Cause(l.b.ctx)
			}
		}
		pieces, err := encoder.Encode(messages)
		if err != nil {
			l.b.cfg.Logger.Error("cannot encode peer message", "peer", l.peer, "error", err)
			continue
		}
		if err := c.WriteRaw(time.Now().Add(l.b.cfg.TransferTimeout), pieces...); err != nil {
			return err
		}

		for _, m := range messages {
			if r, ok := m.(service.ReplicaMessage); ok && r.Message.Release != nil {
				r.Message.Release()
			}
		}
		clear(messages) // the queue's array must not keep the batches alive
	}
}

// readPeerMessages is the receiving end of a peer's link. It delivers messages to the service until the connection
// fails.
func (s *session) readPeerMessages() error {
	l := s.b.link(s.peer)                   // the handshake has found it, and links are never removed
	in := bufio.NewReaderSize(s.in, 64<<10) // there are few inter-broker connections and they carry much data, so use a large buffer
	for {
		_ = s.net.SetReadDeadline(time.Now().Add(s.b.cfg.IdleTimeout))
		messages, err := peer.Read(in, peer.MaxFrame)
		if err != nil {
			if fe, ok := errors.AsType[*peer.FrameError](err); ok {
				s.b.counters.update(func(c *Counters) { c.BadFrames++ })
				s.b.cfg.Logger.Warn("received a malformed frame from a peer", "peer", s.peer, "error", fe)
			}
			return err
		}
		s.b.counters.countPeerMessages(len(messages))
		for _, m := range messages {
			if q, ok := m.(service.Introduce); ok {
				m = s.b.resolveEndpoints(q, s.b.AddressOf(s.peer))
				l.probeRelease()
			}
			l.noteRelease(m)
			if !l.oldPeer.Load() && s.b.checkPeerMessage(m) == nil {
				s.b.service.Deliver(s.peer, m)
			}
		}
	}
}
