package main

import (
	"bytes"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// proxy is a set of TCP proxies, one for each ordered pair of brokers. It simulates a network partition by holding
// traffic until the partition heals, as TCP retransmission would. Clients bypass it.
type proxy struct {
	listeners [][]net.Listener // indexed by source broker, then by destination broker
	slow      atomic.Int32     // id of the broker whose links are slow, or 0

	mu      sync.Mutex
	changed *sync.Cond // signaled when a link is blocked or unblocked, or the proxy closes
	blocked func(from, to int) bool
	conns   map[net.Conn]bool
	closed  bool
}

// newProxy starts a listener for each ordered pair of brokers.
func newProxy(addresses []string) (*proxy, error) {
	w := &proxy{conns: map[net.Conn]bool{}}
	w.changed = sync.NewCond(&w.mu)
	for from := range addresses {
		w.listeners = append(w.listeners, make([]net.Listener, len(addresses)))
		for to, address := range addresses {
			if from == to {
				continue
			}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				w.close()
				return nil, err
			}
			w.listeners[from][to] = ln
			go w.serve(ln, from, to, address)
		}
	}
	return w, nil
}

// address returns the proxy address for connections between the given source and destination brokers.
func (w *proxy) address(from, to int) string { return w.listeners[from][to].Addr().String() }

// partition creates a network partition by blocking the links that the predicate selects. It unblocks all other links.
func (w *proxy) partition(blocked func(from, to int) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked = blocked
	w.changed.Broadcast()
}

func (w *proxy) heal() { w.partition(nil) }

func (w *proxy) serve(ln net.Listener, from, to int, address string) {
	for {
		near, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			defer w.closeConn(near)
			if !w.trackConn(near) || !w.awaitLink(from, to) || !w.awaitLink(to, from) {
				return
			}
			far, err := net.Dial("tcp", address)
			if err != nil {
				return
			}
			defer w.closeConn(far)
			if !w.trackConn(far) {
				return
			}
			done := make(chan struct{}, 2)
			go func() { w.forward(far, near, from, to); done <- struct{}{} }()
			go func() { w.forward(near, far, to, from); done <- struct{}{} }()
			<-done
		}()
	}
}

// forward copies the bytes that one broker sends to another. During a slow-link fault it delays them without limiting
// throughput.
func (w *proxy) forward(dst io.Writer, src io.Reader, from, to int) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight, closed := make(chan packet, 1024), make(chan struct{})
	defer close(closed)
	go func() {
		defer close(inFlight)
		buf := make([]byte, 64<<10)
		for {
			n, err := src.Read(buf)
			if !w.awaitLink(from, to) {
				return
			}
			p := packet{data: bytes.Clone(buf[:n])}
			if slow := int(w.slow.Load()) - 1; slow == from || slow == to {
				p.due = time.Now().Add(slowDelay)
			}
			select {
			case inFlight <- p:
			case <-closed:
				return
			}
			if err != nil {
				return
			}
		}
	}()
	for p := range inFlight {
		time.Sleep(time.Until(p.due))
		if _, err := dst.Write(p.data); err != nil {
			return
		}
	}
}

// awaitLink blocks while the link is partitioned. It returns false once the proxy is closed.
func (w *proxy) awaitLink(from, to int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.closed && w.blocked != nil && w.blocked(from, to) {
		w.changed.Wait()
	}
	return !w.closed
}

func (w *proxy) trackConn(c net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conns[c] = true
	return !w.closed
}

func (w *proxy) closeConn(c net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.conns, c)
	c.Close()
}

func (w *proxy) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	for _, list := range w.listeners {
		for _, ln := range list {
			if ln != nil {
				ln.Close()
			}
		}
	}
	for c := range w.conns {
		c.Close()
	}
	w.changed.Broadcast()
}
