package pipenet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection on a Network. Its buffer is unbounded, so Write never blocks: a writer that blocked
// while holding a mutex would stop the clock of testing/synctest.
type conn struct {
	peer    *conn
	addr    net.Addr
	changed *sync.Cond // shared by both ends; its lock guards the fields below

	unread        bytes.Buffer
	closed        bool
	readDeadline  time.Time
	writeDeadline time.Time
}

func newConnPair(clientAddr, serverAddr net.Addr) (client, server *conn) {
	changed := sync.NewCond(&sync.Mutex{})
	client = &conn{addr: clientAddr, changed: changed}
	client.peer = &conn{addr: serverAddr, changed: changed, peer: client}
	return client, client.peer
}

func (c *conn) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case expired(c.readDeadline):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case c.unread.Len() > 0:
			return c.unread.Read(p)
		case c.peer.closed:
			return 0, io.EOF
		}
		c.wait()
	}
}

// wait waits for a change at either end, or for the read deadline.
func (c *conn) wait() {
	if !c.readDeadline.IsZero() {
		timer := time.AfterFunc(time.Until(c.readDeadline), func() { c.change(func() {}) })
		defer timer.Stop()
	}
	c.changed.Wait()
}

// change calls f with the lock held, and wakes the readers.
func (c *conn) change(f func()) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	f()
	c.changed.Broadcast()
}

func (c *conn) Write(p []byte) (n int, err error) {
	c.change(func() {
		switch {
		case c.closed:
			err = c.opError("write", net.ErrClosed)
		case expired(c.writeDeadline):
			err = c.opError("write", os.ErrDeadlineExceeded)
		case c.peer.closed:
			err = c.opError("write", os.NewSyscallError("write", syscall.EPIPE))
		default:
			n, err = c.peer.unread.Write(p)
		}
	})
	return n, err
}

func (c *conn) Close() error {
	c.change(func() { c.closed = true })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	c.change(func() { c.readDeadline, c.writeDeadline = t, t })
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.readDeadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.change(func() { c.writeDeadline = t })
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.peer.addr }

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.addr, Addr: c.peer.addr, Err: err}
}

func expired(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
