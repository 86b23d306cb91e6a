package admission

import (
	"math/bits"
	"runtime/debug"
	"slices"
	"sync"
	"time"
)

// bufferPool recycles large request buffers, and returns their memory to the OS when idle. Unlike a sync.Pool, it
// keeps its buffers across garbage collections, because reallocating them would trigger the next collection.
type bufferPool struct {
	mu      sync.Mutex
	buffers [][]byte // free buffers, oldest first
	bytes   int
	last    time.Time   // when a buffer was last returned to the pool
	timer   *time.Timer // fires to empty an idle pool; nil once the pool has been emptied
}

const (
	minPooledSize   = 32 << 10        // smaller buffers are not pooled
	maxPoolBytes    = 32 << 20        // total capacity of the pool
	poolIdleTimeout = 2 * time.Second // idle time after which the pool is emptied
)

// roundUpSize rounds size up by at most 25%, so that requests of similar size can share buffers.
func roundUpSize(size int) int {
	step := 1 << max(0, bits.Len(uint(size))-3)
	return (size + step - 1) / step * step
}

// get returns an empty buffer with capacity for size bytes.
func (s *bufferPool) get(size int) []byte {
	if size < minPooledSize {
		return make([]byte, 0, size)
	}
	room := roundUpSize(size)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, b := range slices.Backward(s.buffers) {
		if cap(b) == room {
			s.buffers = slices.Delete(s.buffers, i, i+1)
			s.bytes -= room
			return b[:0]
		}
	}
	return make([]byte, 0, room)
}

// put adds a buffer to the pool, evicting the oldest buffers if the pool is full.
func (s *bufferPool) put(b []byte) {
	if cap(b) < minPooledSize || cap(b) > maxPoolBytes {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffers, s.last = append(s.buffers, b), time.Now()
	s.bytes += cap(b)
	old := 0
	for ; s.bytes > maxPoolBytes; old++ {
		s.bytes -= cap(s.buffers[old])
	}
	s.buffers = slices.Delete(s.buffers, 0, old)
	if s.timer == nil {
		s.timer = time.AfterFunc(poolIdleTimeout, s.releaseIfIdle)
	}
}

// releaseIfIdle returns all buffers to the OS if the pool has been idle for poolIdleTimeout.
func (s *bufferPool) releaseIfIdle() {
	s.mu.Lock()
	if idle := time.Since(s.last); idle < poolIdleTimeout {
		s.timer.Reset(poolIdleTimeout - idle)
		s.mu.Unlock()
		return
	}
	released := s.bytes
	s.buffers, s.bytes, s.timer = nil, 0, nil
	s.mu.Unlock()
	if released >= 1<<20 { // less than this is not worth a full garbage collection
		debug.FreeOSMemory()
	}
}
