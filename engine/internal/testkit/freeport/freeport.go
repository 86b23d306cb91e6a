// Package freeport reserves loopback ports for listeners that start later, or that restart.
package freeport

import (
	"net"
	"sync"
	"time"
)

// Pool holds reserved ports. The zero value is ready to use, and it is safe for concurrent use.
type Pool struct {
	mu    sync.Mutex
	conns []net.Conn
}

// Reserve picks a free loopback port and keeps an idle connection open on it. Until Release is called, the kernel does
// not hand the port out again, but any process can listen on it by number.
func (p *Pool) Reserve() (port int, err error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer closeListener(ln)
	dialed, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		return 0, err
	}
	accepted, err := ln.Accept()
	if err != nil {
		dialed.Close()
		return 0, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, dialed, accepted)
	return ln.Addr().(*net.TCPAddr).Port, nil
}

// closeListener closes ln and waits until its port refuses connections. A child process that is just being started holds
// a copy of every socket until it calls exec, and the port is in use until then.
func closeListener(ln net.Listener) {
	ln.Close()
	for {
		c, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			return
		}
		c.Close()
		time.Sleep(time.Millisecond)
	}
}

// Release ends all reservations.
func (p *Pool) Release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}
