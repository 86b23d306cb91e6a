// Package testnet is the network of an in-process test cluster, on loopback sockets or in memory. It injects network
// partitions and latency between brokers.
package testnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/internal/stall"
	"logbook/engine/internal/testkit/freeport"
	"logbook/engine/internal/testkit/pipenet"
)

// Network connects brokers and their clients. It is safe for concurrent use.
type Network struct {
	// Dial connects a client, which partitions and latency do not affect.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	listen func(network, address string) (net.Listener, error)
	clock  *stall.Clock   // nil in memory
	ports  *freeport.Pool // nil in memory
	delay  atomic.Int64   // a time.Duration

	mu     sync.Mutex
	owners map[string]int // the broker that listens at each address
	cut    map[link]bool
	conns  map[*peerConn]link
}

// link is a pair of broker IDs, the lower one first.
type link [2]int

func linkOf(a, b int) link { return link{min(a, b), max(a, b)} }

// New returns a network of loopback sockets, or one in memory for use with testing/synctest. The caller must close it.
func New(inMemory bool) *Network {
	n := &Network{owners: map[string]int{}, cut: map[link]bool{}, conns: map[*peerConn]link{}}
	if inMemory {
		pipes := &pipenet.Network{}
		n.listen, n.Dial = pipes.Listen, pipes.Dial
	} else {
		n.listen, n.Dial = net.Listen, (&net.Dialer{}).DialContext
		n.clock, n.ports = stall.NewClock(), &freeport.Pool{}
	}
	return n
}

// Close stops the clock and releases the ports. It leaves listeners and connections to their owners.
func (n *Network) Close() {
	if n.clock != nil {
		n.clock.Stop()
		n.ports.Release()
	}
}

// Now is the clock for the brokers' failure detection. On sockets it leaves out stalls of the process. In memory it is
// time.Now, since the clock of testing/synctest never stalls.
func (n *Network) Now() time.Time {
	if n.clock == nil {
		return time.Now()
	}
	return n.clock.Now()
}

// Listen opens a listener for a broker on a loopback port. Port 0 picks a free one, and keeps other processes from
// being given it while the broker is down.
func (n *Network) Listen(broker, port int) (net.Listener, error) {
	if port == 0 && n.ports != nil {
		var err error
		if port, err = n.ports.Reserve(); err != nil {
			return nil, err
		}
	}
	ln, err := n.listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.owners[ln.Addr().String()] = broker
	return ln, nil
}

// Relisten reopens the listener of a restarted broker. It waits for the operating system to release the address.
func (n *Network) Relisten(address string) (ln net.Listener, err error) {
	for range 1000 {
		if ln, err = n.listen("tcp", address); err == nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return ln, err
}

// PeerDialer returns the function with which a broker connects to the others.
func (n *Network) PeerDialer(from int) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		nc, err := n.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		to := n.owners[address]
		if n.cut[linkOf(from, to)] { // checked after dialing, so that a concurrent Cut cannot miss the connection
			return nil, errors.Join(fmt.Errorf("a network partition separates brokers %d and %d", from, to), nc.Close())
		}
		c := &peerConn{Conn: nc, network: n}
		n.conns[c] = linkOf(from, to)
		return c, nil
	}
}

// Cut closes the connections between two brokers, and refuses new ones until Reconnect or Heal.
func (n *Network) Cut(a, b int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[linkOf(a, b)] = true
	for c, l := range n.conns {
		if n.cut[l] {
			c.Conn.Close()
			delete(n.conns, c)
		}
	}
}

// Reconnect undoes Cut for two brokers.
func (n *Network) Reconnect(a, b int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cut, linkOf(a, b))
}

// Partitioned reports whether any two brokers are cut off from each other.
func (n *Network) Partitioned() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.cut) > 0
}

// Slow delays every write from one broker to another.
func (n *Network) Slow(delay time.Duration) { n.delay.Store(int64(delay)) }

// Heal undoes Cut and Slow.
func (n *Network) Heal() {
	n.Slow(0)
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
}

// peerConn is a connection from one broker to another.
type peerConn struct {
	net.Conn
	network *Network
}

func (c *peerConn) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(c.network.delay.Load()))
	return c.Conn.Write(p)
}

func (c *peerConn) Close() error {
	c.network.mu.Lock()
	delete(c.network.conns, c)
	c.network.mu.Unlock()
	return c.Conn.Close()
}
