package schedule

import "sync/atomic"

// Gathering is a countdown latch: it runs a callback once a fixed number of concurrent operations have finished.
type Gathering struct{ left atomic.Int64 }

// NewGathering returns a latch that counts down from n.
func NewGathering(n int) *Gathering {
	g := new(Gathering)
	g.left.Store(int64(n))
	return g
}

// Arrived decrements the latch's count and calls onZero if it reaches zero. Memory writes made before any call of
// Arrived are visible to onZero.
func (g *Gathering) Arrived(onZero func()) {
	if g.left.Add(-1) == 0 {
		onZero()
	}
}
