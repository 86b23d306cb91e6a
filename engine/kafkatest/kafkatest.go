// Package kafkatest (public API) runs Logbook brokers inside the tests of any Kafka application. The brokers
// are real and listen on loopback. Their disks are in memory, so a test can inject crashes and I/O errors. Request
// faults, such as DropResponses, affect exactly the requests that the test selects. Failure detection leaves out the time
// during which the process is stalled, so a busy machine or a breakpoint causes no failover.
//
//	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
//	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
//	…
//	c.Crash(1) // simulates a power failure
//	c.Restart(1)
//
// [Sweep] finds a bug without being told where it is: it runs a Go service once for each fault at each request.
// [Experiment] measures what deploys, crashes and zombies cost a service that has several instances.
//
// Use this package to test a program that speaks Kafka's protocol. For one log without a broker, use package
// [logbook/engine]. To step through crashes, elections and network partitions,
// as in a notebook, use [logbook/engine/lab/stage].
package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/pausable"
	"logbook/engine/internal/testkit/testnet"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/vfs"
)

// Options configure a test cluster. The zero value starts one broker.
type Options struct {
	Brokers    int    // defaults to 1
	Controller string // controller type (see server.Config.Controller); the default is a Raft quorum if there are several brokers
	// Partitions is the partition count of automatically created topics. The default is 1.
	Partitions int
	// NoAutoCreate disables automatic topic creation.
	NoAutoCreate bool
	// Token, if set, is the SASL/PLAIN password that clients must use.
	Token string
	// Logger, if set, receives the brokers' logs.
	Logger *slog.Logger
	// Configure, if set, changes a broker's configuration.
	Configure func(id int, c *server.Config)
	// Port is the Kafka port of broker 1; the other brokers take the following ones. 0 picks free ports.
	Port int
	// Topics are created at the start, with the given partition counts.
	Topics map[string]int
	// InMemory replaces the sockets with an in-memory network, so that the cluster can run in the virtual time of
	// testing/synctest. Clients must connect with Cluster.Dial. Leave it off in a Sweep that uses
	// sarama or kafka-go.
	InMemory bool
	// SweepOutage is how long the Outage of a Sweep lasts. To find a service that gives up, it must
	// outlast the retries. The default is 5 minutes in virtual time, and 5 seconds on sockets.
	SweepOutage time.Duration
}

// Cluster is a set of running brokers with IDs starting at 1. Its methods are safe for concurrent use.
type Cluster struct {
	t         testing.TB
	opt       Options
	net       *testnet.Network
	faults    faults
	encrypted atomic.Bool   // true if Options.Configure enabled TLS
	run       *Run          // nil outside a sweep
	effects   chan struct{} // a lock for the effects of Process.Call and Process.Do; a mutex would stop the virtual clock
	seed      uint64        // of an experiment's run
	random    *rand.Rand
	ledger    ledger

	mu        sync.Mutex
	brokers   []*broker
	instances []*Instance
}

type broker struct {
	id          int
	disk        *vfs.Mem
	peer, kafka string                      // listener addresses, stable across restarts
	peers       map[replica.BrokerID]string // Config.Peers, after Options.Configure
	server      *server.Server
	stop        context.CancelFunc
	done        chan error
}

// Start starts a cluster and waits until it is ready for clients. It fails the test if that takes more than 30 seconds.
// The cluster stops when the test ends. It panics if t is nil.
func Start(t testing.TB, opt Options) *Cluster {
	requireTest(t, "Start")
	t.Helper()
	return start(t, opt, nil)
}

// newCluster returns a cluster that has no brokers yet.
func newCluster(t testing.TB, opt Options, run *Run) *Cluster {
	c := &Cluster{
		t: t, opt: opt, net: testnet.New(opt.InMemory), run: run,
		effects: make(chan struct{}, 1),
		ledger:  ledger{records: map[string]*loadRecord{}, generations: map[string]int32{}},
	}
	c.setSeed(0)
	t.Cleanup(c.net.Close)
	return c
}

// start starts the cluster of a run, which may be nil.
func start(t testing.TB, opt Options, run *Run) *Cluster {
	t.Helper()
	opt.Brokers = cmp.Or(opt.Brokers, 1)
	c := newCluster(t, opt, run)
	var listeners [][2]net.Listener
	for i := range opt.Brokers {
		peer, err := c.net.Listen(i+1, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { peer.Close() }) // release the port even if the broker never starts
		port := 0
		if opt.Port != 0 {
			port = opt.Port + i
		} else if run != nil && i < len(run.ports) {
			port = run.ports[i]
		}
		kafka, err := c.net.Listen(i+1, port)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { kafka.Close() })
		listeners = append(listeners, [2]net.Listener{peer, kafka})
		c.brokers = append(c.brokers, &broker{id: i + 1, disk: vfs.NewMem(), peer: peer.Addr().String(), kafka: kafka.Addr().String()})
	}
	t.Cleanup(func() {
		c.faults.clear()
		for _, b := range c.brokers {
			c.stopBroker(b, func(s *server.Server) { _ = s.Close() }) // skip the controlled shutdown, since all brokers are stopping
		}

		// Free the disks, since a goroutine that a service left behind may refer to the cluster.
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, b := range c.brokers {
			b.disk = vfs.NewMem()
		}
	})
	for i, b := range c.brokers {
		if err := c.startBroker(b, listeners[i][0], listeners[i][1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.awaitReady(); err != nil {
		t.Fatalf("kafkatest: the cluster is not ready after %s: %v; set Options.Logger to see the brokers' logs", helperTimeout, err)
	}
	for _, name := range slices.Sorted(maps.Keys(opt.Topics)) {
		c.CreateTopic(name, opt.Topics[name], nil)
	}
	return c
}

// requireTest panics with advice if t is nil, which is all that a notebook's %% cell has to offer.
func requireTest(t testing.TB, function string) {
	if v := reflect.ValueOf(t); t == nil || (v.Kind() == reflect.Pointer && v.IsNil()) {
		panic("kafkatest." + function + " needs a running test, but its testing.TB is nil. In a notebook, call it from func TestName(t *testing.T) " +
			"in a %test cell. In a %% cell, use kafkatest.Experiment for your own service, " +
			"or package logbook/engine/lab/stage to try out broker failures.")
	}
}

// awaitReady polls checkReady for up to helperTimeout, and returns its last result.
func (c *Cluster) awaitReady() error {
	for began := c.net.Now(); ; time.Sleep(time.Millisecond) {
		elapsed := c.net.Now().Sub(began)
		err := c.checkReady(elapsed)
		if err == nil || elapsed > helperTimeout {
			return err
		}
	}
}

// checkReady returns an error unless every broker has its address and a working controller, and sees all brokers alive.
func (c *Cluster) checkReady(elapsed time.Duration) error {
	for _, b := range c.brokers {
		if b.server.Address() == "" {
			return fmt.Errorf("broker %d is not serving", b.id)
		}
		if c.isSpare(b) {
			continue
		}
		svc := b.server.Service()
		if problem := svc.ControllerProblem(); problem != "" {
			return errors.New(problem)
		}
		for _, other := range svc.Processes() {
			r, registered := svc.Image().Broker(other.ID)
			if !other.Alive || r.Fenced || (!registered && svc.Controller() == "quorum") {
				return fmt.Errorf("broker %d sees broker %d as unreachable, fenced or unregistered", b.id, other.ID)
			}
		}
		// Without a central controller, brokers do not register, and count each other as alive until heartbeats are missed.
		if len(c.brokers) > 1 && svc.ControllerID() == replica.None && (svc.Controller() == "quorum" || elapsed < time.Second) {
			return fmt.Errorf("broker %d knows no active controller", b.id)
		}
	}
	return nil
}

// isSpare reports whether Options.Configure removed a broker from the peers of all others, so that the test can add it
// to the cluster later.
func (c *Cluster) isSpare(b *broker) bool {
	return len(b.peers) > 0 && !slices.ContainsFunc(c.brokers, func(other *broker) bool { return other.peers[replica.BrokerID(b.id)] != "" })
}

func (c *Cluster) startBroker(b *broker, peer, kafka net.Listener) error {
	cfg := server.Config{
		ID: replica.BrokerID(b.id), Data: "data", Peers: map[replica.BrokerID]string{}, Controller: c.opt.Controller,
		Acks: replica.Quorum, HealthEvery: 100 * time.Millisecond, FailAfter: 5, LagTimeout: 2 * time.Second, UnreachableTimeout: 100 * time.Millisecond,
		AutoCreate: !c.opt.NoAutoCreate, Partitions: c.opt.Partitions, Token: c.opt.Token, Logger: c.opt.Logger,
		Log:  commitlog.Options{FS: b.disk, SegmentBytes: 1 << 20},
		Dial: c.net.PeerDialer(b.id),
	}
	for _, o := range c.brokers {
		if o.id != b.id {
			cfg.Peers[replica.BrokerID(o.id)] = o.peer
		}
	}
	if c.opt.Configure != nil {
		c.opt.Configure(b.id, &cfg)
	}
	if cfg.Now == nil && cfg.LivenessClock == nil {
		cfg.LivenessClock = c.net.Now
	}
	s, err := server.Open(cfg)
	if err != nil {
		return fmt.Errorf("kafkatest: cannot start broker %d: %w", b.id, err)
	}
	if cfg.ServerTLS != nil {
		c.encrypted.Store(true)
	}
	withFaults := func(ln net.Listener) net.Listener {
		if cfg.ServerTLS != nil {
			return ln
		}
		return &faultyListener{Listener: ln, faults: &c.faults, image: s.Service().Image, run: c.run}
	}
	s.ServeKafka(pausable.New(withFaults(kafka), func(address string) (net.Listener, error) {
		ln, err := c.net.Relisten(address)
		if err != nil {
			return nil, err
		}
		return withFaults(ln), nil
	}))
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	c.mu.Lock()
	b.server, b.stop, b.done, b.peers = s, stop, done, cfg.Peers
	c.mu.Unlock()
	go func() { done <- s.Serve(ctx, peer) }()
	return nil
}

// stopBroker stops a broker, gracefully unless a kill function is given.
func (c *Cluster) stopBroker(b *broker, kill func(*server.Server)) {
	c.mu.Lock()
	s, stop, done := b.server, b.stop, b.done
	b.server = nil
	c.mu.Unlock()
	if s == nil {
		return
	}
	if kill != nil {
		kill(s)
	}
	stop()
	if err := <-done; err != nil && c.opt.Logger != nil {
		c.opt.Logger.Warn("broker exited with an error", "broker", b.id, "error", err)
	}
}

func (c *Cluster) broker(id int) *broker {
	c.t.Helper()
	if id < 1 || id > len(c.brokers) {
		c.t.Fatalf("kafkatest: no broker %d; the ids are 1 to %d (Leader returns 0 for a partition that is unknown or has no leader)", id, len(c.brokers))
	}
	return c.brokers[id-1]
}

// Addrs returns the brokers' Kafka addresses, for use as bootstrap servers.
func (c *Cluster) Addrs() []string {
	var out []string
	for _, b := range c.brokers {
		out = append(out, b.kafka)
	}
	return out
}

// Dial connects a client to a broker's address. It fits kgo.Dialer, and is required with Options.InMemory.
//
// The error for a broker that is down is temporary, so franz-go keeps trying. With its own dialer, it fails a request
// that any broker could answer if it happens to pick the same stopped broker twice in a row.
func (c *Cluster) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.net.Dial(ctx, network, address)
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = &net.OpError{Op: "dial", Net: network, Err: temporaryError{fmt.Errorf("%s: %w", address, errno)}}
	}
	return conn, err
}

type temporaryError struct{ error }

func (temporaryError) Temporary() bool { return true }
func (e temporaryError) Unwrap() error { return e.error }

// Bootstrap returns Addrs as a comma-separated string.
func (c *Cluster) Bootstrap() string { return strings.Join(c.Addrs(), ",") }

// Server returns a broker for inspection, or nil if it is down.
func (c *Cluster) Server(id int) *server.Server {
	b := c.broker(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	return b.server
}

// Leader returns the broker that leads a partition, or 0 if it has no leader.
func (c *Cluster) Leader(topic string, partition int) int {
	// Ask all running brokers and use the highest leader epoch, because some may have missed the latest election.
	var latest replica.Assignment
	for _, b := range c.brokers {
		if s := c.Server(b.id); s != nil {
			if t := s.Service().Image().Topic(topic); t != nil && partition >= 0 &&
				partition < len(t.Partitions) && t.Partitions[partition].LeaderEpoch >= latest.LeaderEpoch {
				latest = t.Partitions[partition]
			}
		}
	}
	return int(latest.Leader)
}

// Crash simulates a power failure on a broker: its connections break, and data that was not fsynced is lost.
func (c *Cluster) Crash(id int) {
	b := c.broker(id)
	c.stopBroker(b, func(s *server.Server) {
		c.mu.Lock()
		b.disk.Inject(func(vfs.Op) error { return errPowerFailure }) // fail all disk I/O, so that the broker acknowledges no more writes
		b.disk = b.disk.LosePower()
		c.mu.Unlock()
		_ = s.Close()
	})
}

var errPowerFailure = errors.New("kafkatest: simulated power failure")

// Stop shuts a broker down gracefully.
func (c *Cluster) Stop(id int) { c.stopBroker(c.broker(id), nil) }

// Restart restarts a crashed or stopped broker with the same disk and addresses.
func (c *Cluster) Restart(id int) {
	c.t.Helper()
	b := c.broker(id)
	if c.Server(id) != nil {
		c.t.Fatalf("kafkatest: broker %d is already running", id)
	}
	peer, err := c.net.Relisten(b.peer)
	if err != nil {
		c.t.Fatal(err)
	}
	kafka, err := c.net.Relisten(b.kafka)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := c.startBroker(b, peer, kafka); err != nil {
		c.t.Fatal(err)
	}
}

// Cut creates a network partition between two brokers until Heal. Clients can still reach both.
func (c *Cluster) Cut(a, b int) { c.net.Cut(a, b) }

// Heal removes network partitions (Cut), added latency (Slow) and pending request faults, and releases delayed
// requests.
func (c *Cluster) Heal() {
	c.faults.clear()
	c.net.Heal()
}

// Slow adds latency to inter-broker traffic.
func (c *Cluster) Slow(delay time.Duration) { c.net.Slow(delay) }

// FailDisk makes every write to a broker's disk fail with err, such as syscall.ENOSPC. A nil err clears the fault.
// In a cluster, the broker goes offline if it cannot write its metadata log for a few seconds.
func (c *Cluster) FailDisk(id int, err error) {
	b := c.broker(id)
	c.mu.Lock()
	disk := b.disk
	c.mu.Unlock()
	disk.Inject(func(op vfs.Op) error {
		if slices.Contains([]vfs.OpKind{vfs.OpWrite, vfs.OpCreate, vfs.OpSync}, op.Kind) {
			return err
		}
		return nil
	})
}
