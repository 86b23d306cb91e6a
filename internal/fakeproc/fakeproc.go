// Package fakeproc treats the goroutines of a service as a process that can get SIGTERM or be killed.
//
// Goroutines cannot be stopped. So a process that is gone is cut off instead: its connections close, it can open no
// others, and its contexts end.
package fakeproc

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A Process is one start of a service. It is safe for concurrent use.
type Process struct {
	dial                dialFunc
	ctx, alive          context.Context
	cancel, cancelAlive context.CancelFunc

	mu         sync.Mutex
	conns      []net.Conn
	observer   Observer
	terminated bool
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// An Observer follows a process. Terminated and Killed are called at most once, before the service can notice.
type Observer interface {
	Terminated()
	Killed(reason string)
	Wrap(conn net.Conn) net.Conn // called for each new connection
}

type contextKey struct{}

// New returns a process whose clients connect with dial.
func New(dial dialFunc) *Process {
	p := &Process{dial: dial}
	p.alive, p.cancelAlive = context.WithCancel(context.Background())
	p.ctx, p.cancel = context.WithCancel(context.WithValue(p.alive, contextKey{}, p))
	return p
}

// FromContext returns the process that a context belongs to. It panics if there is none.
func FromContext(ctx context.Context) *Process { return ctx.Value(contextKey{}).(*Process) }

// Observe sets the observer. Its methods may call Gone, but no other method of the process.
func (p *Process) Observe(o Observer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.observer = o
}

// Context returns the service's context, which ends at SIGTERM or when the process is gone.
func (p *Process) Context() context.Context { return p.ctx }

// Opts returns the options that tie a client to the process.
func (p *Process) Opts() []kgo.Opt {
	return []kgo.Opt{kgo.WithContext(p.alive), kgo.Dialer(p.Connect), kgo.AlwaysRetryEOF()}
}

// Done returns a channel that is closed when the process is gone.
func (p *Process) Done() <-chan struct{} { return p.alive.Done() }

// Gone reports whether the process has exited or was killed.
func (p *Process) Gone() bool { return p.alive.Err() != nil }

// Terminate asks the service to exit, as SIGTERM does.
func (p *Process) Terminate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.observer != nil && !p.terminated && !p.Gone() {
		p.observer.Terminated()
	}
	p.terminated = true
	p.cancel()
}

// Kill ends the process without warning. It does not wait for the service's goroutines.
func (p *Process) Kill(reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.observer != nil && !p.Gone() {
		p.observer.Killed(reason)
	}
	p.cutOff()
}

// Exit ends the process, so that nothing that the service left running reaches a broker. It reports false if the process
// was already gone.
func (p *Process) Exit() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	wasAlive := !p.Gone()
	p.cutOff()
	return wasAlive
}

func (p *Process) cutOff() {
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
	p.cancelAlive()
}

// Connect opens a connection that closes when the process is gone.
func (p *Process) Connect(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := p.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Gone() {
		return nil, errors.Join(net.ErrClosed, conn.Close())
	}
	p.conns = append(p.conns, conn)
	if p.observer != nil {
		conn = p.observer.Wrap(conn)
	}
	return conn, nil
}
