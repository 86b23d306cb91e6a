package admission_test

import (
	"bytes"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/admission"
)

// Consecutive requests reuse buffers, even across garbage collections, and a small request does not take a large buffer.
func TestRequestsReuseBuffers(t *testing.T) {
	synctest.Test(t, testRequestsReuseBuffers) // on the real clock, a stall would empty the pool
}

func testRequestsReuseBuffers(t *testing.T) {
	m := admission.NewMemory(1 << 30)
	sent := make([]byte, 16<<20)
	read := func(n int) {
		body, held, err := m.Read(t.Context(), bytes.NewReader(sent[:n]), int64(n), 0)
		require.NoError(t, err)
		assert.LessOrEqual(t, cap(body), n+n/4)
		m.Give(held)
		m.Reuse(body)
	}
	sizes := []int{9 << 20, 7 << 20, 1 << 20, 900 << 10, 300 << 10}
	for _, n := range sizes {
		read(n)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 20 {
		runtime.GC()
		for _, n := range sizes {
			read(n)
		}
	}
	runtime.ReadMemStats(&after)
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20), "100 requests with 370 MB")
}
