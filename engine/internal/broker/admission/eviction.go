package admission

import (
	"io"
	"time"
)

// Direction is the direction of a transfer on a connection.
type Direction int

// Transfer directions.
const (
	In  Direction = iota // from the client
	Out                  // to the client
)

// transfer tracks the memory that a connection holds while it waits for the client to send or read.
type transfer struct {
	bytes        int64     // memory held; 0 if no transfer is in progress
	lastProgress time.Time // when bytes were last sent or received
}

// stallTimeout is how long a transfer may make no progress before its connection can be evicted to reclaim memory.
const stallTimeout = 500 * time.Millisecond

// Hold records that the connection holds n bytes of memory while it waits for the client to send or read data. Pass 0
// when the transfer is over.
func (q *Slot) Hold(d Direction, n int64) {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	if q.transfers[d].bytes == 0 {
		q.transfers[d].lastProgress = q.places.now()
	}
	q.transfers[d].bytes = n
}

// Moved records that n bytes were transferred. Incoming bytes add to the memory that the connection holds.
func (q *Slot) Moved(d Direction, n int) {
	q.places.mu.Lock()
	defer q.places.mu.Unlock()
	f := &q.transfers[d]
	f.lastProgress = q.places.now()
	if d == In && f.bytes > 0 {
		f.bytes += int64(n)
	}
}

// EvictStalled evicts the stalled connection that holds the most memory, and reports whether there was one. A connection is
// stalled if its transfer has made no progress for half a second.
func (p *ConnLimiter) EvictStalled() bool {
	p.mu.Lock()
	var worst *Slot
	largest := int64(0)
	for q := range p.all {
		if q.pinned {
			continue
		}
		for _, f := range q.transfers {
			if f.bytes > largest && p.now().Sub(f.lastProgress) >= stallTimeout {
				worst, largest = q, f.bytes
			}
		}
	}
	if worst != nil {
		p.releaseSlot(worst)
	}
	p.mu.Unlock()
	if worst != nil {
		worst.evict()
	}
	return worst != nil
}

// Reader wraps r so that reads count as progress of the incoming transfer.
func (q *Slot) Reader(r io.Reader) io.Reader { return progressTracker{q: q, r: r} }

// Writer wraps w to record each write as progress, so that the connection is not evicted as stalled. It splits large
// writes into chunks, because progress is visible only when a write returns.
func (q *Slot) Writer(w io.Writer) io.Writer { return progressTracker{q: q, w: w} }

type progressTracker struct {
	q *Slot
	r io.Reader
	w io.Writer
}

func (m progressTracker) Read(p []byte) (int, error) {
	n, err := m.r.Read(p)
	if n > 0 {
		m.q.Moved(In, n)
	}
	return n, err
}

const writeChunkSize = 256 << 10

func (m progressTracker) Write(p []byte) (written int, err error) {
	for {
		n, err := m.w.Write(p[:min(len(p), writeChunkSize)])
		written += n
		if n > 0 {
			m.q.Moved(Out, n)
		}
		if p = p[n:]; err != nil || len(p) == 0 {
			return written, err
		}
	}
}
