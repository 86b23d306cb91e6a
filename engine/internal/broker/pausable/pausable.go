// Package pausable provides a listener that can close its port for a while.
//
// Accepting a connection and closing it is no substitute. Some Kafka clients then do not try their
// next bootstrap address, and others report a wrong TLS configuration.
package pausable

import (
	"fmt"
	"net"
	"sync"
)

// Listener is a net.Listener whose port refuses connections between Pause and Resume. Accept waits
// during that time. It is safe for concurrent use.
type Listener struct {
	addr   net.Addr
	listen func(address string) (net.Listener, error)

	mu      sync.Mutex
	changed sync.Cond
	open    net.Listener // nil while paused, and after Close
	closed  bool
}

// New takes over ln. Resume calls listen to open ln's address again.
func New(ln net.Listener, listen func(address string) (net.Listener, error)) *Listener {
	l := &Listener{addr: ln.Addr(), listen: listen, open: ln}
	l.changed.L = &l.mu
	return l
}

// Addr returns the listener's address, also while it is paused.
func (l *Listener) Addr() net.Addr { return l.addr }

// Accept waits for the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		ln := l.awaitOpen()
		if ln == nil {
			return nil, net.ErrClosed
		}

		conn, err := ln.Accept()
		if err == nil || l.isOpen(ln) {
			return conn, err
		}
	}
}

// awaitOpen waits for a pause to end. It returns nil if the listener is closed.
func (l *Listener) awaitOpen() net.Listener {
	l.mu.Lock()
	defer l.mu.Unlock()

	for l.open == nil && !l.closed {
		l.changed.Wait()
	}
	return l.open
}

func (l *Listener) isOpen(ln net.Listener) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.open == ln
}

// Pause closes the port. Connections that were already accepted stay open.
func (l *Listener) Pause() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.closePort() // the port is closed even if this fails
}

// Resume opens the port again. After an error, the listener is still paused.
func (l *Listener) Resume() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open != nil || l.closed {
		return nil
	}

	ln, err := l.listen(l.addr.String())
	if err != nil {
		return fmt.Errorf("cannot listen on %s again: %w", l.addr, err)
	}

	l.open = ln
	l.changed.Broadcast()
	return nil
}

// Close closes the port for good.
func (l *Listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.closed = true
	l.changed.Broadcast()
	return l.closePort()
}

// closePort requires l.mu to be held.
func (l *Listener) closePort() error {
	ln := l.open
	if ln == nil {
		return nil
	}

	l.open = nil
	return ln.Close()
}
