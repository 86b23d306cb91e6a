package schedule

import (
	"container/heap"
	"sync"
	"time"
)

// Timers is a timer queue driven by an external clock. Its owner must call Tick once the deadline returned by
// Timers.Next has passed.
type Timers struct {
	mu   sync.Mutex
	heap Heap[*Timer]
	seq  uint64
	Wake func() // optional; called when a new timer has the earliest deadline
}

// Timer is a scheduled callback.
type Timer struct {
	at    time.Time
	seq   uint64 // creation order, which decides between timers with the same deadline
	index int    // NotInHeap once removed
	fire  func()
}

// Before implements HeapItem.
func (t *Timer) Before(other *Timer) bool {
	return t.at.Before(other.at) || t.at.Equal(other.at) && t.seq < other.seq
}

// SetHeapIndex implements HeapItem.
func (t *Timer) SetHeapIndex(i int) { t.index = i }

// Set schedules fn to run at the given time. fn must not block.
func (s *Timers) Set(at time.Time, fn func()) *Timer {
	s.mu.Lock()
	s.seq++
	t := &Timer{at: at, seq: s.seq, fire: fn}
	heap.Push(&s.heap, t)
	first := s.heap[0] == t
	s.mu.Unlock()
	if first && s.Wake != nil {
		s.Wake()
	}
	return t
}

// Stop cancels a timer. It does nothing if the timer is nil, has fired or is already stopped.
func (s *Timers) Stop(t *Timer) {
	if t == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.index != NotInHeap {
		heap.Remove(&s.heap, t.index)
	}
}

// Tick fires all timers that are due at the given time.
func (s *Timers) Tick(now time.Time) {
	s.fireWhile(func(t *Timer) bool { return !t.at.After(now) })
}

// Close fires all timers immediately, so that waiters notice the shutdown.
func (s *Timers) Close() { s.fireWhile(func(*Timer) bool { return true }) }

// fireWhile fires timers in deadline order until shouldFire returns false.
func (s *Timers) fireWhile(shouldFire func(*Timer) bool) {
	for {
		s.mu.Lock()
		if len(s.heap) == 0 || !shouldFire(s.heap[0]) {
			s.mu.Unlock()
			return
		}
		t := heap.Pop(&s.heap).(*Timer)
		s.mu.Unlock()
		t.fire()
	}
}

// Next returns the earliest deadline, or the zero time if there are no timers.
func (s *Timers) Next() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.heap) == 0 {
		return time.Time{}
	}
	return s.heap[0].at
}
