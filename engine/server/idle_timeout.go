package server

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"logbook/engine/wire"
)

// workGroup is a sync.WaitGroup that also reports how long its counter has been zero.
type workGroup struct {
	wg sync.WaitGroup

	mu       sync.Mutex
	pending  int
	lastDone time.Time
}

func (g *workGroup) Add(n int) {
	g.wg.Add(n)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending += n
}

func (g *workGroup) Done() {
	defer g.wg.Done()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending--
	if g.pending == 0 {
		g.lastDone = time.Now()
	}
}

func (g *workGroup) Wait() { g.wg.Wait() }

// idleTime returns the time since the last work finished, or 0 while work is pending.
func (g *workGroup) idleTime() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending > 0 {
		return 0
	}
	return time.Since(g.lastDone)
}

// readLength waits for the length prefix of the next request. It times out once the session has had no request in flight
// and no unwritten response for idleTimeout.
func (s *session) readLength(limit int, idleTimeout time.Duration) (int, error) {
	for wait := idleTimeout; wait > 0; wait = idleTimeout - s.work.idleTime() {
		_ = s.net.SetReadDeadline(time.Now().Add(wait))
		// Shutdown interrupts reads by setting a deadline, which the line above may have overwritten. Check for shutdown
		// before blocking.
		if s.drainCtx.Err() != nil {
			return 0, io.EOF
		}
		_, err := s.in.Peek(4) // unlike Read, Peek does not lose a partly received length prefix on a timeout
		if err == nil {
			return wire.ReadLength(s.in, limit)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return 0, err
		}
	}
	return 0, os.ErrDeadlineExceeded
}
