// Package pipenet provides in-memory listeners. Unlike sockets, they let testing/synctest advance the clock while
// goroutines wait for I/O, so tests of timeouts do not depend on the speed of the machine.
package pipenet

import (
	"net"
	"sync"
)

// Listener is a net.Listener whose connections are unbuffered pipes.
type Listener struct {
	conns     chan net.Conn
	closed    chan struct{}
	closeOnce sync.Once
}

// Listen returns a new listener.
func Listen() *Listener { return &Listener{conns: make(chan net.Conn), closed: make(chan struct{})} }

// Dial connects to the listener and waits until the connection is accepted.
func (l *Listener) Dial() (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.conns <- serverConn{server}:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Accept waits for the next call of Dial.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close makes Accept and Dial fail. Accepted connections stay open.
func (l *Listener) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	return nil
}

// Addr returns a placeholder address.
func (*Listener) Addr() net.Addr { return placeholder }

var placeholder = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}

// serverConn is the server's end of a pipe. It reports a loopback address as the client's address.
type serverConn struct{ net.Conn }

func (serverConn) RemoteAddr() net.Addr { return placeholder }
