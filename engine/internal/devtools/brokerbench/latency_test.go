package main

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// The benchmark avoids coordinated omission: when one send blocks for 100 ms, the requests queued behind it include
// the wait in their latency.
func TestStallCountsAgainstDelayedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := 0
		sleep := func(until time.Time) { time.Sleep(time.Until(until)) }
		latencies, err := sendAtFixedRate(sleep, func(elapsed time.Duration) bool { return elapsed >= time.Second }, func(done func(error)) {
			sent++
			if sent == 500 {
				time.Sleep(100 * time.Millisecond)
				done(io.EOF)
				return
			}
			done(nil)
		})
		assert.ErrorIs(t, err, io.EOF)
		assert.Len(t, latencies, 1000)
		assert.InDelta(t, 90, p99(latencies), 0.001)
	})
}

func TestStallAtTheEndCountsToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		sleep := func(until time.Time) { time.Sleep(time.Until(until)) }
		stop := func(time.Duration) bool { return time.Since(start) >= time.Second }
		latencies, err := sendAtFixedRate(sleep, stop, func(done func(error)) {
			if time.Since(start) == 900*time.Millisecond {
				time.Sleep(100 * time.Millisecond)
			}
			done(nil)
		})

		assert.NoError(t, err)
		assert.Len(t, latencies, 1000)
		assert.InDelta(t, 90, p99(latencies), 0.001)
	})
}
