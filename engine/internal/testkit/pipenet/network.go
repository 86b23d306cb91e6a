package pipenet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// Network is a set of in-memory listeners with addresses such as 127.0.0.1:1024. Like sockets, its connections are
// buffered, and a dial succeeds before the listener accepts it. The zero value is ready to use.
type Network struct {
	mu        sync.Mutex
	ports     uint16 // number of ports assigned so far
	listeners map[netip.AddrPort]*networkListener
}

const (
	firstPort = 1024
	backlog   = 1024
)

// Listen is like net.Listen for an IP address and a port. Port 0 picks an unused port.
func (n *Network) Listen(network, address string) (net.Listener, error) {
	addr, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if addr.Port() == 0 {
		addr = n.unusedAddr(addr.Addr())
	}
	if n.listeners[addr] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: net.TCPAddrFromAddrPort(addr), Err: syscall.EADDRINUSE}
	}
	if n.listeners == nil {
		n.listeners = map[netip.AddrPort]*networkListener{}
	}
	n.listeners[addr] = &networkListener{network: n, addr: addr, pending: make(chan net.Conn, backlog)}
	return n.listeners[addr], nil
}

// unusedAddr assigns the next port that has no listener. n.mu must be held.
func (n *Network) unusedAddr(ip netip.Addr) netip.AddrPort {
	for {
		addr := netip.AddrPortFrom(ip, firstPort+n.ports)
		n.ports++
		if n.listeners[addr] == nil {
			return addr
		}
	}
}

// Dial is like net.Dialer.DialContext. It fails with ECONNREFUSED if the address has no listener or its backlog is full.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	addr, err := netip.ParseAddrPort(address)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	if l == nil || len(l.pending) == backlog {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(addr), Err: syscall.ECONNREFUSED}
	}
	client, server := newConnPair(net.TCPAddrFromAddrPort(n.unusedAddr(addr.Addr())), l.Addr())
	l.pending <- server
	return client, nil
}

type networkListener struct {
	network *Network
	addr    netip.AddrPort
	pending chan net.Conn // dialed but not yet accepted; closed with the listener
}

func (l *networkListener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

func (l *networkListener) Accept() (net.Conn, error) {
	c, ok := <-l.pending
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *networkListener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.network.listeners[l.addr] != l {
		return net.ErrClosed
	}
	delete(l.network.listeners, l.addr)
	close(l.pending)
	for c := range l.pending {
		c.Close()
	}
	return nil
}
