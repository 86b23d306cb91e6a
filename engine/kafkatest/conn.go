package kafkatest

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
)

// faultyListener applies request faults to the connections that a broker accepts.
type faultyListener struct {
	net.Listener
	faults *faults
	image  func() *metadata.Image
	run    *Run // nil outside a sweep
}

func (l *faultyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	c := &faultyConn{Conn: conn, faults: l.faults, image: l.image, in: bufio.NewReader(conn), closed: make(chan struct{})}
	if l.run != nil {
		c.watcher = &connWatcher{run: l.run, client: conn.RemoteAddr().String()}
	}
	return c, nil
}

// faultyConn is the broker's end of a client connection. It passes requests and responses through unchanged unless
// they match an injected fault.
type faultyConn struct {
	net.Conn
	faults    *faults
	image     func() *metadata.Image
	watcher   *connWatcher // nil outside a sweep
	closed    chan struct{}
	closeOnce sync.Once
	edits     sync.Map // maps a correlation ID to the responseEdit to apply to that response

	in       *bufio.Reader
	unread   int          // remaining bytes of the current request, to be passed to the broker unchanged
	injected bytes.Buffer // what the broker reads in place of an intercepted request
	hangUp   bool         // the connection ends after the injected bytes
	session  fetchSession

	header    []byte              // the first bytes of a response, buffered until its correlation ID can be read
	unwritten int                 // bytes left of the current response
	discard   bool                // the current response does not reach the client
	rewrite   func([]byte) []byte // if set, the current response is collected in held, and then rewritten
	held      []byte
}

// responseEdit describes how to alter a response. The zero value drops it.
type responseEdit struct {
	replacement []byte
	rewrite     func(frame []byte) []byte // computes the replacement from the broker's response
	disconnect  bool
}

const (
	maxInspectedRequest = 128 << 20
	responseHeaderSize  = 8 // size and correlation id
)

func (c *faultyConn) Close() error {
	c.closeOnce.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *faultyConn) Read(p []byte) (int, error) {
	if c.unread == 0 && c.injected.Len() == 0 {
		if err := c.startRequest(); err != nil {
			return 0, err
		}
	}
	if c.injected.Len() > 0 {
		return c.injected.Read(p)
	}
	n, err := c.in.Read(p[:min(len(p), c.unread)])
	c.unread -= n
	return n, err
}

// startRequest peeks at the next request, and either lets it pass or applies the fault that matches it.
func (c *faultyConn) startRequest() error {
	if c.hangUp {
		return io.EOF
	}
	head, err := c.in.Peek(4)
	if err != nil {
		return err
	}
	size := 4 + int(min(binary.BigEndian.Uint32(head), maxInspectedRequest))
	if size < 12 || size > maxInspectedRequest { // not a plausible Kafka request size, so pass the bytes to the broker unchanged
		c.unread = size
		return nil
	}
	if head, err = c.in.Peek(6); err != nil {
		return err
	}
	key := kmsg.Key(binary.BigEndian.Uint16(head[4:]))
	if c.watcher != nil {
		c.watcher.observe(key)
	}
	// A fault may be injected in the middle of a fetch session, so every fetch is decoded.
	if key != kmsg.Fetch && key != kmsg.ShareFetch && !c.faults.has(key) {
		c.unread = size
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.in, frame); err != nil {
		return err
	}
	if r, ok := parseRequest(frame); ok {
		r.expanded = c.session.expand(r.body)
		if faults := c.faults.take(r, c.image()); len(faults) > 0 {
			frame, err = c.applyFaults(faults, r, frame)
		}
	}
	c.injected.Write(frame)
	return err
}

// applyFaults applies faults to a request, and returns the bytes that the broker receives instead of the original
// request.
func (c *faultyConn) applyFaults(faults []fault, r request, frame []byte) ([]byte, error) {
	switch f := faults[0]; f.action {
	case dropResponse:
		c.edits.Store(r.correlationID, responseEdit{disconnect: true})
	case duplicateRequest:
		if r.hasResponse() {
			c.edits.Store(r.correlationID, responseEdit{})
		}
		return append(frame, frame...), nil
	case failRequest:
		if f.failsPartly(r) {
			forward, rewrite := r.failPartly(faults)
			c.edits.Store(r.correlationID, responseEdit{rewrite: rewrite})
			c.hangUp = !r.hasResponse()
			return forward, nil
		}
		if !r.hasResponse() { // Kafka reports a failed Produce with acks=0 by disconnecting
			return nil, io.EOF
		}
		// Fail the request without letting the broker execute it. The broker gets a harmless ApiVersions request instead,
		// and the client gets the error in place of the ApiVersions response. This keeps the responses in order.
		c.edits.Store(r.correlationID, responseEdit{replacement: r.errorResponse(f)})
		return kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), r.correlationID), nil
	case failPartition:
		forward, rewrite := r.failPartition(f)
		c.edits.Store(r.correlationID, responseEdit{rewrite: rewrite})
		return forward, nil
	case delayRequest:
		select {
		case <-time.After(f.delay):
		case <-f.healed:
		case <-c.closed:
			return nil, net.ErrClosed
		}
	}
	return frame, nil
}

func (c *faultyConn) Write(p []byte) (int, error) {
	var out net.Buffers
	var edit responseEdit
	for rest := p; len(rest) > 0 && !edit.disconnect; {
		if n := min(len(rest), c.unwritten); n > 0 {
			if !c.discard {
				out = append(out, rest[:n])
			}
			if c.rewrite != nil {
				c.held = append(c.held, rest[:n]...)
			}
			rest, c.unwritten = rest[n:], c.unwritten-n
			if c.unwritten == 0 && c.rewrite != nil {
				out, c.rewrite, c.held = append(out, c.rewrite(c.held)), nil, nil
			}
			continue
		}
		c.header, rest = append(c.header, rest[0]), rest[1:]
		if len(c.header) < 4 {
			continue
		}
		size := 4 + int(binary.BigEndian.Uint32(c.header))
		// Once the response header is buffered, look up the fault to inject. The min handles raw SASL tokens, which have no
		// Kafka header and can be shorter than one.
		if len(c.header) == min(size, responseHeaderSize) {
			edit, c.discard = c.takeEdit(c.header)
			c.rewrite, c.held = edit.rewrite, c.header
			out, c.unwritten, c.header = append(out, edit.replacement), size-len(c.header), nil
		}
	}
	if _, err := out.WriteTo(c.Conn); err != nil {
		return 0, err
	}
	if edit.disconnect {
		c.Close()
		return 0, net.ErrClosed
	}
	return len(p), nil
}

// takeEdit looks up how to alter a response, by the correlation ID in its header, and removes that entry. If there is
// no entry, the returned edit leaves the response unchanged.
func (c *faultyConn) takeEdit(header []byte) (edit responseEdit, found bool) {
	if len(header) == responseHeaderSize {
		if edit, ok := c.edits.LoadAndDelete(int32(binary.BigEndian.Uint32(header[4:]))); ok {
			return edit.(responseEdit), true
		}
	}
	return responseEdit{replacement: header}, false
}
