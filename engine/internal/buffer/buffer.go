// Package buffer pools large byte slices. Reuse pays off because allocating a large buffer,
// with its zeroing and page faults, costs about as much as reading data into it.
package buffer

import (
	"math/bits"
	"sync"
)

// Pool holds free buffers by size class, so a small request never pins a much larger buffer. The garbage collector may
// reclaim them. Set the fields before first use. A Pool is safe for concurrent use.
type Pool struct {
	Least int // minimum capacity to pool; smaller buffers are cheap to allocate
	Most  int // maximum capacity to pool; 0 means no limit

	classes [4 * bits.UintSize]sync.Pool // *[]byte, indexed by size class
}

// There are four size classes per power of two: 4, 5, 6, 7, 8, 10, 12, 14, 16, 20, … bytes.

// classOf returns the largest size class whose buffer capacity does not exceed size.
func classOf(size int) int {
	n := bits.Len(uint(size)) - 3 // size>>n is the top three bits of size, so it is between 4 and 7
	if n < 0 {
		return 0
	}
	return 4*n + size>>n - 4
}

// classSize returns the minimum capacity of a buffer in the class.
func classSize(class int) int { return (4 + class%4) << (class / 4) }

// Take returns an empty buffer with a capacity of at least size.
func (p *Pool) Take(size int) []byte {
	if size < p.Least || size < 4 {
		return make([]byte, 0, size)
	}
	class := classOf(size)
	if classSize(class) < size {
		class++
	}
	if b, ok := p.classes[class].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, classSize(class))
}

// Give returns a buffer to the pool. The caller must not use it afterwards.
func (p *Pool) Give(b []byte) {
	if cap(b) >= max(4, p.Least) && (p.Most == 0 || cap(b) <= p.Most) {
		p.classes[classOf(cap(b))].Put(&b)
	}
}
