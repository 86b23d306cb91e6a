package workers_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/broker/workers"
)

// Every task, including those started by other tasks, runs exactly once before Close returns, and no goroutine leaks.
func TestPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p workers.Pool
		var done atomic.Int32
		for range 3 {
			var wave sync.WaitGroup
			for range 200 {
				wave.Add(1)
				p.Go(func() {
					done.Add(1)
					p.Go(func() { defer wave.Done(); done.Add(1) })
				})
			}
			wave.Wait()
			synctest.Wait()
		}
		blocked := make(chan struct{})
		p.Go(func() { <-blocked; p.Go(func() { done.Add(1) }) })
		go close(blocked)
		p.Close()
		assert.EqualValues(t, 3*400+1, done.Load())
	})
}

// BenchmarkPool measures the gain from reusing a goroutine whose stack has already grown.
func BenchmarkPool(b *testing.B) {
	work := func(done func()) func() { return func() { growStack(20); done() } }
	b.Run("go", func(b *testing.B) {
		var wg sync.WaitGroup
		for b.Loop() {
			wg.Add(1)
			go work(wg.Done)()
			wg.Wait()
		}
	})
	b.Run("pool", func(b *testing.B) {
		var p workers.Pool
		defer p.Close()
		var wg sync.WaitGroup
		for b.Loop() {
			wg.Add(1)
			p.Go(work(wg.Done))
			wg.Wait()
		}
	})
}

//go:noinline
func growStack(n int) byte {
	var room [512]byte
	if n > 0 {
		room[n] = growStack(n - 1)
	}
	return room[n/2]
}
