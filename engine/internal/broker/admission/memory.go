package admission

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// Memory is a shared budget of bytes, like a weighted semaphore. It is safe for concurrent use.
type Memory struct {
	size int64

	// relieve tries to reclaim memory. It is called periodically while a request waits for memory.
	relieve func()

	mu    sync.Mutex
	free  int64 // available bytes; negative if the budget is overdrawn
	freed chan struct{}

	buffers bufferPool // request buffers that are available for reuse
}

// NewMemory returns a budget of size bytes.
func NewMemory(size int64) *Memory {
	return &Memory{size: size, free: size, freed: make(chan struct{})}
}

// OnPressure registers a callback that relieves memory pressure, for example by closing stalled connections. The callback
// runs periodically while a request waits for memory. Call OnPressure before using the budget.
func (m *Memory) OnPressure(relieve func()) { m.relieve = relieve }

const relieveInterval = 100 * time.Millisecond

// TooMuchError reports that a request needs more memory than the entire budget.
type TooMuchError struct{ Wanted, Size int64 }

func (e *TooMuchError) Error() string {
	return fmt.Sprintf("admission: request needs %d bytes of memory, but the limit for all requests is %d", e.Wanted, e.Size)
}

// ErrBusy is returned when a wait for memory times out.
var ErrBusy = errors.New("admission: timed out waiting for request memory: too many requests are in flight; try again")

// Take acquires n bytes. It blocks until they are available, ctx is done or the timeout expires. A timeout of 0 means none.
//
// Errors: *TooMuchError, ErrBusy, or ctx.Err().
func (m *Memory) Take(ctx context.Context, n int64, timeout time.Duration) error {
	if n > m.size {
		return &TooMuchError{Wanted: n, Size: m.size}
	}
	var expired, tick <-chan time.Time
	for {
		m.mu.Lock()
		if m.free >= n {
			m.free -= n
			m.mu.Unlock()
			return nil
		}
		freed := m.freed
		m.mu.Unlock()
		if expired == nil && timeout > 0 {
			timer := time.NewTimer(timeout)
			defer timer.Stop()
			expired = timer.C
		}
		if tick == nil && m.relieve != nil {
			ticker := time.NewTicker(relieveInterval)
			defer ticker.Stop()
			tick = ticker.C
			m.relieve()
		}
		select {
		case <-freed:
		case <-tick:
			m.relieve()
		case <-expired:
			return ErrBusy
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// TryTake acquires up to n bytes without blocking and returns the amount acquired.
func (m *Memory) TryTake(n int64) int64 {
	m.mu.Lock()
	got := max(0, min(n, m.free))
	m.free -= got
	m.mu.Unlock()
	if got == 0 && n > 0 && m.relieve != nil {
		m.relieve()
	}
	return got
}

// Use accounts for n bytes that are already allocated, even if that overdraws the budget.
func (m *Memory) Use(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.free -= n
}

// Give releases n bytes.
func (m *Memory) Give(n int64) {
	if n == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.free += n; m.free > 0 {
		close(m.freed)
		m.freed = make(chan struct{})
	}
}

// Reserver returns functions that use the budget in units of unitSize bytes. reserve(n) acquires up to n units without
// blocking, and returns how many it got. release(n) gives n units back. A caller that used more than it reserved
// passes a negative n to account for the excess.
func (m *Memory) Reserver(unitSize int64) (reserve func(n int64) int64, release func(n int64)) {
	reserve = func(n int64) int64 {
		got := m.TryTake(unitSize * n)
		m.Give(got % unitSize)
		return got / unitSize
	}
	return reserve, func(n int64) { m.Give(unitSize * n) }
}

// Free returns the number of available bytes.
func (m *Memory) Free() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.free
}

// A request buffer starts small and grows as data arrives, so a client cannot reserve much memory just by announcing a
// large request. Each growth step copies the buffer, so the growth factor is large.
const (
	initialReadSize  = 64 << 10
	readGrowthFactor = 16
)

// Read reads n bytes from r and charges them to the budget as they arrive. The second result is the amount charged,
// which the caller must release even after an error.
//
// It returns io.ErrUnexpectedEOF if r ends early. Other read errors and failures to acquire memory are returned
// unchanged.
func (m *Memory) Read(ctx context.Context, r io.Reader, n int64, timeout time.Duration) (body []byte, held int64, err error) {
	if n > m.size {
		return nil, 0, &TooMuchError{Wanted: n, Size: m.size}
	}
	for size := min(n, initialReadSize); ; size = min(n, size*readGrowthFactor) {
		if err := m.Take(ctx, size-held, timeout); err != nil {
			return nil, held, err
		}
		held = size
		have := len(body)
		grown := m.buffers.get(int(size))[:size]
		copy(grown, body)
		m.buffers.put(body)
		if _, err := io.ReadFull(r, grown[have:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, held, err
		}
		body = grown
		if size == n {
			return body, held, nil
		}
	}
}

// Reuse recycles a buffer that Read returned. The caller must not use the buffer afterwards. Calling Reuse is optional.
func (m *Memory) Reuse(body []byte) { m.buffers.put(body) }
