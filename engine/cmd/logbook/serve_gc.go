package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// garbageLimit is how many bytes the heap may grow between GC cycles. Setting GOGC overrides it.
const garbageLimit = 64 << 20

// memoryLimit is the default GOMEMLIMIT: three times the memory budget for in-flight requests and responses.
const memoryLimit = 768 << 20

// boundGarbage adjusts GOGC after each GC cycle, so that the heap grows by about the given number of bytes between
// collections. A fixed GOGC=400 suits a small heap, but would let a large heap grow to five times its live size.
func boundGarbage(limit uint64) {
	type cycle struct{ _ [4]uint64 }
	set := 0
	var next func(*cycle)
	next = func(*cycle) { // runs as a finalizer after each GC cycle
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		if percent := garbagePercent(limit, live[0].Value.Uint64()); percent != set {
			set = percent
			debug.SetGCPercent(percent)
		}
		runtime.SetFinalizer(new(cycle), next)
	}
	next(nil)
}

// garbagePercent returns the GOGC value that allows limit bytes of garbage on top of the live heap.
//
// The result is at least 25, so that a large heap is not collected continuously. It is at most 1600, because Go does
// not collect until the heap reaches 4 MiB * GOGC/100.
func garbagePercent(limit, live uint64) int { return int(min(1600, max(25, 100*limit/max(1, live)))) }
