// Package servertest (public API) runs a cluster of brokers in one process over loopback sockets or in memory, and
// can inject network partitions.
//
// To test a program that uses a Kafka client, start with
// [logbook/engine/kafkatest]. To step through one failure, use
// [logbook/engine/lab/stage].
package servertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testnet"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/wire"
)

// Network is a cluster of brokers 1 to n.
type Network struct {
	dir       string
	configure func(*server.Config)
	addresses map[wire.BrokerID]string
	net       *testnet.Network

	mu      sync.Mutex
	running map[wire.BrokerID]func() error
	servers map[wire.BrokerID]*server.Server
	cut     map[wire.BrokerID]bool // the brokers on one side of the network partition
}

// Start starts brokers 1 to n, each with its own subdirectory of dir. The configuration uses short timeouts; configure,
// if not nil, can modify it for each broker. Failure detection leaves out the time during which the process is stalled,
// unless configure sets Config.Now.
func Start(dir string, n int, configure func(*server.Config)) (*Network, error) {
	return start(testnet.New(false), dir, n, configure)
}

// StartInMemory is like Start, but uses an in-memory network, so that the cluster can run in the virtual time of
// testing/synctest. Clients must connect with Network.Dial.
func StartInMemory(dir string, n int, configure func(*server.Config)) (*Network, error) {
	return start(testnet.New(true), dir, n, configure)
}

func start(network *testnet.Network, dir string, n int, configure func(*server.Config)) (*Network, error) {
	w := &Network{
		dir: dir, configure: configure, addresses: map[wire.BrokerID]string{}, running: map[wire.BrokerID]func() error{},
		servers: map[wire.BrokerID]*server.Server{}, net: network, cut: map[wire.BrokerID]bool{},
	}
	listeners := map[wire.BrokerID]net.Listener{}
	for id := wire.BrokerID(1); id <= wire.BrokerID(n); id++ {
		ln, err := network.Listen(int(id), 0)
		if err != nil {
			return nil, errors.Join(err, w.Close())
		}
		listeners[id], w.addresses[id] = ln, ln.Addr().String()
	}
	for id, ln := range listeners {
		if err := w.serve(id, ln); err != nil {
			return nil, errors.Join(err, w.Close())
		}
	}
	return w, nil
}

// Dial connects a client to a broker's address. It fits client.Options.Dial.
func (w *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return w.net.Dial(ctx, network, address)
}

// Address returns a broker's address.
func (w *Network) Address(id wire.BrokerID) string { return w.addresses[id] }

// Server returns the most recently started instance of a broker.
func (w *Network) Server(id wire.BrokerID) *server.Server {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.servers[id]
}

// Addresses returns all brokers' addresses, in the order of their ids.
func (w *Network) Addresses() []string {
	var out []string
	for _, id := range slices.Sorted(maps.Keys(w.addresses)) {
		out = append(out, w.addresses[id])
	}
	return out
}

func (w *Network) serve(id wire.BrokerID, ln net.Listener) error {
	cfg := server.Config{
		ID: replica.BrokerID(id), Data: filepath.Join(w.dir, fmt.Sprint("broker-", id)), Peers: map[replica.BrokerID]string{},
		HealthEvery: 50 * time.Millisecond, FailAfter: 8, LagTimeout: 2 * time.Second, Log: commitlog.Options{SegmentBytes: 1 << 20},
		Dial: w.net.PeerDialer(int(id)),
	}
	for other, address := range w.addresses {
		if other != id {
			cfg.Peers[replica.BrokerID(other)] = address
		}
	}
	if w.configure != nil {
		w.configure(&cfg)
	}
	if cfg.Now == nil && cfg.LivenessClock == nil {
		cfg.LivenessClock = w.net.Now
	}
	b, err := server.Open(cfg)
	if err != nil {
		ln.Close()
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- b.Serve(ctx, ln) }()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.servers[id] = b
	w.running[id] = func() error {
		stop()
		return <-done
	}
	return nil
}

// Stop shuts a broker down gracefully.
func (w *Network) Stop(id wire.BrokerID) error {
	w.mu.Lock()
	stop := w.running[id]
	delete(w.running, id)
	w.mu.Unlock()
	if stop == nil {
		return fmt.Errorf("servertest: broker %d is not running", id)
	}
	return stop()
}

// Restart starts a broker that was stopped, at the same address.
func (w *Network) Restart(id wire.BrokerID) error {
	ln, err := w.net.Relisten(w.addresses[id])
	if err != nil {
		return err
	}
	return w.serve(id, ln)
}

// Close stops every broker.
func (w *Network) Close() error {
	defer w.net.Close()
	w.mu.Lock()
	ids := slices.Collect(maps.Keys(w.running))
	w.mu.Unlock()
	var problems []error
	for _, id := range ids {
		problems = append(problems, w.Stop(id))
	}
	return errors.Join(problems...)
}

// Cut creates a network partition between the given brokers and the rest. The given brokers can still reach each other,
// and clients can reach all brokers.
func (w *Network) Cut(ids ...wire.BrokerID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		w.cut[id] = true
	}
	for a := range w.cut {
		for b := range w.addresses {
			if w.cut[b] {
				w.net.Reconnect(int(a), int(b)) // an earlier call may have separated them
			} else {
				w.net.Cut(int(a), int(b))
			}
		}
	}
}

// Heal removes the network partition.
func (w *Network) Heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.cut)
	w.net.Heal()
}
