package buffer_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/buffer"
)

// Take always returns an empty buffer with the requested capacity.
func TestTakeAfterGive(t *testing.T) {
	p := buffer.Pool{Least: 100, Most: 1000}
	for _, given := range []int{0, 99, 100, 500, 1000, 1001} {
		p.Give(make([]byte, given))
		for _, size := range []int{0, 1, 99, 100, 101, 1000, 5000} {
			b := p.Take(size)
			assert.Empty(t, b)
			assert.GreaterOrEqual(t, cap(b), size)
		}
	}
}

// Small requests must not receive, and so pin, large buffers.
func TestTakeDoesNotReturnOversizedBuffers(t *testing.T) {
	p := buffer.Pool{Least: 100}
	for size := 100; size < 1<<20; size += 1 + size/7 {
		p.Give(make([]byte, 1<<21))
		assert.LessOrEqual(t, cap(p.Take(size)), size+size/4+1)
	}
}
