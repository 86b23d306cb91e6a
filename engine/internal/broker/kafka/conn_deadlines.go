package kafka

import (
	"errors"
	"os"
	"time"
)

// deadlineIO reads and writes a connection, setting a new deadline for each chunk. One deadline for the whole message
// would disconnect a slow client, which would then retry the same request forever.
type deadlineIO struct{ c *conn }

func (s deadlineIO) Write(p []byte) (written int, err error) {
	for len(p) > 0 && err == nil {
		var n int
		_ = s.c.net.SetWriteDeadline(time.Now().Add(s.c.f.cfg.TransferTimeout))
		n, err = s.c.net.Write(p[:min(len(p), writeChunkSize)])
		written, p = written+n, p[n:]
	}
	return written, err
}

func (s deadlineIO) Read(p []byte) (int, error) {
	_ = s.c.net.SetReadDeadline(time.Now().Add(s.c.f.cfg.TransferTimeout))
	return s.c.in.Read(p)
}

// resetReadDeadline sets the transfer timeout if a request is partly read, and the idle timeout otherwise.
func (c *conn) resetReadDeadline(midRequest bool) {
	c.deadlineMu.Lock()
	defer c.deadlineMu.Unlock()
	c.midRequest = midRequest
	switch {
	case midRequest:
		c.lastRequest = time.Now()
		_ = c.net.SetReadDeadline(time.Now().Add(c.f.cfg.TransferTimeout))
	case c.f.drain.Err() != nil:
		c.setDrainDeadline()
	default:
		_ = c.net.SetReadDeadline(time.Now().Add(c.f.idleTimeout(c)))
	}
}

// These durations set how long a connection waits during shutdown for requests that are still in transit. A recently
// active connection waits longer than an idle one.
const (
	drainWaitIdle   = 50 * time.Millisecond
	drainWaitActive = 200 * time.Millisecond
	activeWindow    = time.Second // a connection counts as active for this long after a request
)

// drainLimit is how long after the start of a shutdown a connection may begin to read a request. Without it, a busy client
// would keep its connection after the others, such as the one to its group's coordinator, have closed.
const drainLimit = time.Second

func (c *conn) isPastDrainLimit() bool {
	began := c.f.drainBegan.Load()
	return began != nil && time.Since(*began) >= drainLimit
}

const drainFetchDelay = 10 * time.Millisecond

// delayFetchInDrain delays a fetch during a shutdown, but not past drainLimit. Long polls
// then end at once, so the consumer would otherwise fetch in a busy loop.
func (c *conn) delayFetchInDrain() {
	if began := c.f.drainBegan.Load(); began != nil {
		time.Sleep(min(drainFetchDelay, drainLimit-time.Since(*began)))
	}
}

func (c *conn) setDrainDeadline() {
	wait := drainWaitIdle
	if time.Since(c.lastRequest) < activeWindow {
		wait = drainWaitActive
	}
	_ = c.net.SetReadDeadline(time.Now().Add(wait))
}

// startDrain shortens the idle timeout for shutdown. A partly read request is not interrupted.
func (c *conn) startDrain() {
	c.deadlineMu.Lock()
	defer c.deadlineMu.Unlock()
	if !c.midRequest {
		c.setDrainDeadline()
	}
}

// awaitRequest blocks until the next request starts to arrive or the read deadline passes.
func (c *conn) awaitRequest() {
	_, err := c.in.Peek(4)
	if errors.Is(err, os.ErrDeadlineExceeded) && c.f.drain.Err() != nil {
		// Allow one more short read. On a busy machine, the deadline can expire before this goroutine reads a request that
		// arrived in time.
		_ = c.net.SetReadDeadline(time.Now().Add(finalReadTimeout))
	}
}

// finalReadTimeout is just long enough to read data that has already arrived.
const finalReadTimeout = 5 * time.Millisecond
