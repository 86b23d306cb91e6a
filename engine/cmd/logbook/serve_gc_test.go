package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGarbagePercent(t *testing.T) {
	for live, want := range map[uint64]int{0: 1600, 1 << 20: 1600, 8 << 20: 800, 32 << 20: 200, 64 << 20: 100, 128 << 20: 50, 1 << 30: 25} {
		assert.Equal(t, want, garbagePercent(64<<20, live), "%d bytes live", live)
	}
}

// The GC percentage adapts to the live heap after each cycle.
func TestBoundGarbage(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	live := make([]byte, 100<<20)
	boundGarbage(50 << 20)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for range 1000 {
		runtime.GC()
		metrics.Read(percent)
		if percent[0].Value.Uint64() <= 50 {
			break
		}
		runtime.Gosched()
	}
	assert.LessOrEqual(t, percent[0].Value.Uint64(), uint64(50))
	runtime.KeepAlive(live)
}
