package schedule

import "sync/atomic"

// Latch is a countdown latch: it runs a callback once a fixed number of concurrent operations have finished.
type Latch struct{ left atomic.Int64 }

// NewLatch returns a latch that counts down from n.
func NewLatch(n int) *Latch {
	l := new(Latch)
	l.left.Store(int64(n))
	return l
}

// CountDown decrements the count and calls onZero if it reaches zero. Memory writes made before any call of CountDown
// are visible to onZero.
func (l *Latch) CountDown(onZero func()) {
	if l.left.Add(-1) == 0 {
		onZero()
	}
}
