package main

import (
	"syscall"
	"time"
)

// flushPageCache writes back dirty pages, so that one broker's writes do not slow the next measurement.
func flushPageCache() { syscall.Sync() }

// sleepUntil uses nanosleep, because time.Sleep oversleeps by up to a millisecond, which would be counted as latency.
func sleepUntil(t time.Time) {
	for d := time.Until(t); d > 0; d = time.Until(t) {
		_ = syscall.Nanosleep(new(syscall.NsecToTimespec(int64(d))), nil)
	}
}
