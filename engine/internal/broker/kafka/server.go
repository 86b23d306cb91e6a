package kafka

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/admission"
	"logbook/engine/internal/broker/audit"
	"logbook/engine/internal/defaults"
	_ "logbook/engine/record/compression" // registers all compression codecs
	"logbook/engine/service"
)

// EndpointName is the name under which brokers advertise their Kafka listener to each other.
const EndpointName = "kafka"

// ExternalEndpointName is the name of the Kafka listener for clients outside the brokers' network.
const ExternalEndpointName = "kafka, external"

// Config configures the Kafka protocol server. Service is required; all other fields are optional.
type Config struct {
	Service *service.Service
	Logger  *slog.Logger
	// Token, if set, is a shared secret that clients can use as their SASL/PLAIN password.
	Token string
	// Authenticate requires clients to authenticate with a user's password or the Token. Setting Token implies it.
	Authenticate bool
	// ExternalAuthenticate requires clients of the external listener to authenticate.
	ExternalAuthenticate bool
	TLS                  *tls.Config // nil: no TLS
	ExternalTLS          *tls.Config // for the external listener; if nil, Config.TLS is used

	// AutoCreate creates topics when clients first use them.
	AutoCreate bool
	// Partitions is the default partition count of a new topic. Zero means 1.
	Partitions int

	MaxConnections int               // default 4096
	OnConnLimit    func()            // optional; called when a connection is rejected or evicted because of MaxConnections
	MaxRequest     int64             // maximum request size in bytes; default 100 MiB
	Memory         *admission.Memory // budget for in-flight requests and responses; default 256 MiB
	IdleTimeout    time.Duration     // default 10 min
	// TransferTimeout limits the time to read or write each chunk of a request or response. The default is 30 s.
	TransferTimeout time.Duration
}

// Server is a broker's Kafka front end: the server that handles Kafka protocol connections.
type Server struct {
	cfg         Config
	svc         *service.Service
	slots       *admission.ConnLimiter
	started     time.Time
	ctx         context.Context // canceled by Close
	stop        context.CancelFunc
	drain       context.Context // canceled when a graceful shutdown starts, so that long polls return early
	cancelWaits context.CancelFunc
	drainBegan  atomic.Pointer[time.Time]
	counts      [128]atomic.Int64 // request counts by API key
	// pendingProduces counts the Produce requests that are waiting for their appends.
	pendingProduces atomic.Int64
	refusals        refusals
	warnings        logLimiter
	resets          logLimiter // rate-limits the audit log lines for offset resets
	audit           audit.Log

	sessions fetchSessions
	shares   shareSessions
	meters   meters

	mu     sync.Mutex
	conns  map[*conn]bool
	closed bool
	work   sync.WaitGroup
}

// New returns a Kafka protocol server for cfg.Service.
func New(cfg Config) *Server {
	cfg.Partitions = cmp.Or(cfg.Partitions, 1)
	cfg.MaxConnections = cmp.Or(cfg.MaxConnections, defaults.MaxConnections)
	cfg.MaxRequest = cmp.Or(cfg.MaxRequest, 100<<20)
	if cfg.Memory == nil {
		cfg.Memory = admission.NewMemory(defaults.MaxMemory)
	}
	cfg.IdleTimeout = cmp.Or(cfg.IdleTimeout, defaults.IdleTimeout)
	cfg.TransferTimeout = cmp.Or(cfg.TransferTimeout, defaults.TransferTimeout)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	f := &Server{cfg: cfg, svc: cfg.Service, slots: admission.NewConnLimiter(cfg.MaxConnections, time.Now), conns: map[*conn]bool{}}
	f.started = time.Now()
	f.audit = audit.New(cfg.Logger, "kafka", f.svc.Access().HasUser)
	if cfg.OnConnLimit != nil {
		f.slots.OnLimit(cfg.OnConnLimit)
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	f.drain, f.cancelWaits = context.WithCancel(f.ctx)
	return f
}

// requiresAuth reports whether clients of the listener must authenticate even if no token is configured.
func (f *Server) requiresAuth(listener string) bool {
	return f.cfg.Authenticate || listener == ExternalEndpointName && f.cfg.ExternalAuthenticate
}

// EvictStalled closes a stalled connection to reclaim its memory; see admission.ConnLimiter.EvictStalled.
func (f *Server) EvictStalled() bool { return f.slots.EvictStalled() }

// Serve serves the connections that a listener accepts until it is closed.
func (f *Server) Serve(ln net.Listener) error { return f.ServeAs(ln, EndpointName) }

// ServeAs is like Serve for the listener with the given endpoint name. Its clients receive the addresses that the
// brokers advertise under that name.
func (f *Server) ServeAs(ln net.Listener, name string) error {
	for {
		nc, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		// Accept usually fails because the process is out of file descriptors, so pause and retry instead of stopping the
		// server.
		if err != nil {
			f.cfg.Logger.Error("cannot accept a Kafka connection", "error", err)
			time.Sleep(50 * time.Millisecond)
			continue
		}
		f.handleConn(nc, name)
	}
}

func (f *Server) handleConn(nc net.Conn, name string) {
	host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
	cfg := f.cfg.TLS
	if name == ExternalEndpointName && f.cfg.ExternalTLS != nil {
		cfg = f.cfg.ExternalTLS
	}
	if cfg != nil {
		nc = tls.Server(nc, cfg)
	}
	c := &conn{
		f: f, net: nc, raw: rawTCPConn(nc), listener: name, in: bufio.NewReaderSize(nc, 64<<10),
		inFlight: admission.NewMemory(maxInFlightBytes), authenticated: f.cfg.Token == "" && !f.requiresAuth(name),
	}
	if c.slot = f.slots.Enter(host, func() { nc.Close() }); c.slot == nil {
		nc.Close()
		return
	}
	c.id = f.svc.Coordinator().NewConnection()
	c.out = newResponseQueue(c)
	f.mu.Lock()
	if f.closed || f.svc.Offline() != nil {
		f.mu.Unlock()
		c.slot.Leave()
		resetConn(nc)
		return
	}
	f.conns[c] = true
	f.work.Add(1)
	f.mu.Unlock()
	go func() {
		defer f.work.Done()
		c.throttleNewConn(host)
		err := c.serve()
		c.closeSession()
		c.closeShareSessions()
		nc.Close()
		c.slot.Leave()
		f.mu.Lock()
		delete(f.conns, c)
		f.mu.Unlock()
		if err != nil {
			f.logDisconnect(c, err)
		}
	}()
}

// idleTimeout returns how long c may be idle. The limit is short until any TLS handshake and SASL
// exchange are over. It does not depend on a first request, because kafka-go's Dial sends none and
// its Conn never reconnects.
func (f *Server) idleTimeout(c *conn) time.Duration {
	if c.authenticated && c.established {
		return f.cfg.IdleTimeout
	}
	return min(f.cfg.IdleTimeout, 10*time.Second)
}

func (f *Server) countRequest(key int16) {
	if key >= 0 && int(key) < len(f.counts) {
		f.counts[key].Add(1)
	}
}

// Requests returns the number of requests received, by API name.
func (f *Server) Requests() map[string]int64 {
	out := map[string]int64{}
	for i := range f.counts {
		if n := f.counts[i].Load(); n > 0 {
			out[kmsg.NameForKey(int16(i))] = n
		}
	}
	return out
}

// Volume returns the total and free bytes of the data directory's file system, or -1 if they are unknown.
func (f *Server) Volume() (total, free int64) { return f.svc.DiskSpace() }

// Connections returns the number of open connections.
func (f *Server) Connections() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.conns)
}

// Drain finishes the requests already sent, but hands out no more records. It closes each connection when it goes idle,
// and stops reading from a busy one after a second. It returns when all are closed or ctx is done.
func (f *Server) Drain(ctx context.Context) {
	f.drainBegan.Store(new(time.Now()))
	f.cancelWaits()
	f.mu.Lock()
	f.closed = true
	for c := range f.conns {
		c.startDrain()
	}
	f.mu.Unlock()
	done := make(chan struct{})
	go func() { f.work.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// Disconnect resets all connections. Call it when the service has gone offline; new connections are
// reset for as long as that lasts.
func (f *Server) Disconnect() {
	f.mu.Lock()
	defer f.mu.Unlock()

	for c := range f.conns {
		go resetConn(c.net) // closing waits for a response that is being sent from a hung disk
	}
}

// resetConn closes nc with a TCP reset. If a connection ends normally before its first response,
// franz-go assumes a wrong TLS or SASL configuration, and fails its records instead of retrying.
func resetConn(nc net.Conn) {
	if encrypted, ok := nc.(*tls.Conn); ok {
		nc = encrypted.NetConn()
	}
	if tcp, ok := nc.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if the connection is already closed
	}
	nc.Close()
}

// Close closes all connections immediately.
func (f *Server) Close() {
	f.stop()
	f.mu.Lock()
	f.closed = true
	for c := range f.conns {
		c.net.Close()
	}
	f.mu.Unlock()
	f.work.Wait()
}

// await starts an asynchronous operation and blocks until its callback runs.
func await[T any](begin func(done func(T))) T {
	result := make(chan T, 1)
	begin(func(v T) { result <- v })
	return <-result
}

// outcome is a value or an error.
type outcome[T any] struct {
	value T
	err   error
}

func awaitErr[T any](begin func(done func(T, error))) (T, error) {
	o := await(func(done func(outcome[T])) { begin(func(v T, err error) { done(outcome[T]{v, err}) }) })
	return o.value, o.err
}
