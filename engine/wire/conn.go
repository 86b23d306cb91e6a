package wire

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/internal/schedule"
)

// ErrConnClosed means that the connection closed before the response arrived. The request may or may not have been executed.
var ErrConnClosed = errors.New("wire: connection closed")

// Dialer holds the options for connecting to a broker. The zero value is usable.
type Dialer struct {
	Hello Hello
	TLS   *tls.Config // nil: no TLS
	// Silent skips the "hello" handshake. The connection can then carry only requests that need no authentication.
	Silent bool
	// MaxFrame is the maximum response size in bytes. Zero means 8 * DefaultMaxFrame, which is enough for the largest
	// allowed record batch, whether it is sent as binary or as JSON.
	MaxFrame int
	// Dial, if set, replaces net.Dialer.DialContext.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Conn is a client connection to a broker. It supports concurrent calls; one goroutine reads all responses.
type Conn struct {
	net      net.Conn
	maxFrame int
	Server   HelloReply // the broker's response to the handshake

	writeMu  sync.Mutex   // serializes frame writes
	lastRead atomic.Int64 // time of the last read, in monotonic nanoseconds since the process started

	mu      sync.Mutex
	lastID  uint64
	pending map[uint64]chan Envelope
	failed  error
	done    chan struct{}
	probed  chan struct{} // closed when the current liveness check finishes; nil if none is running
}

// open connects and performs the TLS handshake, if TLS is configured.
func (d Dialer) open(ctx context.Context, address string) (net.Conn, error) {
	dial := d.Dial
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	nc, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if d.TLS != nil {
		cfg := d.TLS.Clone()
		if cfg.ServerName == "" {
			cfg.ServerName, _, _ = net.SplitHostPort(address)
		}
		tc := tls.Client(nc, cfg)
		if err := tc.HandshakeContext(ctx); err != nil {
			nc.Close()
			if s := diagnoseMismatch(address, err); s != nil {
				return nil, s
			}
			return nil, fmt.Errorf("wire: TLS handshake with %s failed: %w", address, err)
		}
		nc = tc
	}
	return nc, nil
}

// Connect connects and performs the hello handshake. ctx bounds both steps.
func (d Dialer) Connect(ctx context.Context, address string) (*Conn, error) {
	nc, err := d.open(ctx, address)
	if err != nil {
		return nil, err
	}
	c := &Conn{net: nc, maxFrame: d.MaxFrame, pending: map[uint64]chan Envelope{}, done: make(chan struct{})}
	c.maxFrame = cmp.Or(c.maxFrame, 8*DefaultMaxFrame)
	c.lastRead.Store(int64(time.Since(clockBase)))
	go c.readLoop()
	if d.Silent {
		return c, nil
	}
	if err := c.call(ctx, "hello", d.Hello, &c.Server, '\n'); err != nil {
		c.Close()
		if s := diagnoseMismatch(address, err); s != nil {
			return nil, s
		}
		if errors.Is(err, ErrConnClosed) && d.Hello.Broker == 0 && ctx.Err() == nil && d.speaksKafka(ctx, address) {
			return nil, &StrangerError{address, "this is a Kafka protocol port; use the native port (LOGBOOK_BROKER_PORT, default 9400)", err}
		}
		if errors.Is(err, ErrConnClosed) && d.TLS == nil {
			err = fmt.Errorf("%w (does the broker require TLS?)", err)
		}
		return nil, fmt.Errorf("wire: handshake with %s failed: %w", address, err)
	}
	return c, nil
}

func (c *Conn) readLoop() {
	in := bufio.NewReader(activityReader{c}) // with buffering, reading a short response takes one system call
	for {
		e, err := Read(in, c.maxFrame)
		if err != nil {
			c.fail(fmt.Errorf("%w: %w", ErrConnClosed, err))
			return
		}
		c.mu.Lock()
		answer := c.pending[e.ID]
		delete(c.pending, e.ID)
		c.mu.Unlock()
		if answer != nil {
			answer <- e
		} else if e.ID == 0 && e.Type == "error" { // an error without a request ID says why the broker is closing the connection
			var we Error
			if json.Unmarshal(e.Payload, &we) == nil {
				c.fail(&we)
			}
		}
	}
}

// activityReader records the time of each read from the connection.
type activityReader struct{ c *Conn }

func (h activityReader) Read(p []byte) (int, error) {
	n, err := h.c.net.Read(p)
	if n > 0 {
		h.c.lastRead.Store(int64(time.Since(clockBase)))
	}
	return n, err
}

// Heard returns the time when data was last received.
func (c *Conn) Heard() time.Time { return clockBase.Add(time.Duration(c.lastRead.Load())) }

// clockBase carries a monotonic clock reading, so durations measured from it are immune to wall clock changes.
var clockBase = time.Now()

// Probe sends a liveness check and closes the connection if no data arrives before ctx is done. It detects a hung
// broker or a connection silently dropped by the network. Concurrent calls share one probe.
func (c *Conn) Probe(ctx context.Context) error {
	c.mu.Lock()
	probed := c.probed
	if probed == nil {
		c.probed = make(chan struct{})
	}
	c.mu.Unlock()
	if probed != nil {
		select {
		case <-probed:
		case <-ctx.Done():
		}
		return c.Err()
	}
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		close(c.probed)
		c.probed = nil
	}()
	asked := time.Now()
	// Wait for any write in progress before sending the probe. A stuck write closes the connection by itself when its
	// deadline, if any, expires.
	for !c.writeMu.TryLock() {
		if schedule.Sleep(ctx, probePollInterval) != nil {
			return nil
		}
	}
	answer, id, err := c.registerCall()
	if err == nil {
		var frame net.Buffers
		// The probe requests metadata for an empty topic name. The broker's error response is enough to show that it is
		// alive.
		if frame, err = Pieces(id, "metadata", Metadata{Topics: []string{""}}); err == nil {
			deadline, _ := ctx.Deadline()
			err = c.send(deadline, frame)
		}
	}
	c.writeMu.Unlock()
	if err != nil {
		return err
	}
	select {
	case <-answer:
	case <-c.done:
		return c.Err()
	case <-ctx.Done():
		c.abandonCall(id)
		if !c.Heard().After(asked) {
			c.fail(fmt.Errorf("%w: no data received for %v", ErrConnClosed, time.Since(c.Heard()).Round(100*time.Millisecond)))
			return c.Err()
		}
	}
	return nil
}

// probePollInterval is how long a liveness check waits between attempts to take the connection's write lock.
const probePollInterval = 50 * time.Millisecond

func (c *Conn) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed != nil {
		return
	}
	c.failed = err
	close(c.done)
	c.net.Close()
}

// Done is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Err returns the reason why the connection closed, or nil while it is open.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// Close closes the connection. In-flight calls fail with ErrConnClosed.
func (c *Conn) Close() error {
	c.fail(ErrConnClosed)
	return nil
}

// Call sends a request, waits for the response and decodes it into reply, unless reply is nil. An error response is
// returned as an *Error.
func (c *Conn) Call(ctx context.Context, kind string, request, reply any) error {
	return c.call(ctx, kind, request, reply)
}

// call sends a request and waits for the response.
//
// The optional trailer is appended to the request's JSON. The handshake appends a newline in case the address belongs
// to an HTTP server, which would otherwise wait for the end of the line instead of responding.
func (c *Conn) call(ctx context.Context, kind string, request, reply any, trailer ...byte) error {
	answer, id, err := c.registerCall()
	if err != nil {
		return err
	}
	if err := c.write(ctx, id, kind, request, trailer); err != nil {
		return err
	}
	select {
	case e := <-answer:
		return decodeReply(e, kind, reply)
	case <-ctx.Done():
		c.abandonCall(id)
		return ctx.Err()
	case <-c.done:
		select {
		case e := <-answer: // the response arrived before the connection closed
			return decodeReply(e, kind, reply)
		default:
			return c.Err()
		}
	}
}

// registerCall allocates a request ID and the channel for its response.
func (c *Conn) registerCall() (answer chan Envelope, id uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed != nil {
		return nil, 0, c.failed
	}
	c.lastID++
	answer = make(chan Envelope, 1)
	c.pending[c.lastID] = answer
	return answer, c.lastID, nil
}

// abandonCall stops waiting for the response to a request.
func (c *Conn) abandonCall(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pending, id)
}

func (c *Conn) write(ctx context.Context, id uint64, kind string, payload any, trailer []byte) error {
	frame, err := Pieces(id, kind, payload)
	if err != nil {
		return err
	}
	if len(trailer) > 0 {
		frame[0] = append(frame[0], trailer...)
		binary.BigEndian.PutUint32(frame[0], uint32(len(frame[0])-4))
	}
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Time{}
	}
	return c.WriteRaw(deadline, frame...)
}

// WriteRaw writes bytes without framing them. Brokers use it for the peer protocol after the handshake. A zero deadline means none.
func (c *Conn) WriteRaw(deadline time.Time, pieces ...[]byte) error {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	return c.send(deadline, pieces)
}

// send writes the buffers. c.writeMu must be held.
func (c *Conn) send(deadline time.Time, pieces [][]byte) error {
	_ = c.net.SetWriteDeadline(deadline) // ignore the error, because the write below then fails too
	buffers := net.Buffers(pieces)
	if _, err := buffers.WriteTo(c.net); err != nil {
		c.fail(fmt.Errorf("%w: %w", ErrConnClosed, err)) // close the connection, because the frame may be partly written
		return c.Err()
	}
	return nil
}

func decodeReply(e Envelope, kind string, reply any) error {
	switch {
	case e.Type == "error":
		we := &Error{}
		if err := json.Unmarshal(e.Payload, we); err != nil {
			return &FrameError{Reason: "malformed error response", Err: err}
		}
		return we
	case e.Type != kind:
		return &FrameError{Reason: fmt.Sprintf("unexpected response type %q for a %q request", e.Type, kind)}
	case reply == nil:
		return nil
	}
	if err := e.Decode(reply); err != nil {
		return &FrameError{Reason: "malformed " + kind + " response", Err: err}
	}
	return nil
}
