package node

import (
	"cmp"
	"container/heap"
	"sync"
	"time"

	"logbook/engine/internal/schedule"
)

// deadlines is a min-heap of the replicas' next timer deadlines. Postponing a deadline does not update the heap: the
// timer fires early, and the deadline is checked again then.
type deadlines struct {
	mu   sync.Mutex
	heap schedule.Heap[*replicaDriver]
	wake func()
}

// Before orders drivers by deadline, breaking ties by partition for determinism.
func (d *replicaDriver) Before(other *replicaDriver) bool {
	return cmp.Or(d.deadline.Compare(other.deadline), d.partition.Compare(other.partition)) < 0
}

func (d *replicaDriver) SetHeapIndex(i int) { d.heapIndex = i }

// set schedules a timer tick for the replica d no later than the given time.
func (s *deadlines) set(d *replicaDriver, at time.Time) {
	if at.IsZero() {
		return
	}
	s.mu.Lock()
	if d.heapIndex != schedule.NotInHeap && !at.Before(d.deadline) {
		s.mu.Unlock()
		return
	}
	d.deadline = at
	if d.heapIndex == schedule.NotInHeap {
		heap.Push(&s.heap, d)
	} else {
		heap.Fix(&s.heap, d.heapIndex)
	}
	first := s.heap[0] == d
	s.mu.Unlock()
	if first && s.wake != nil {
		s.wake()
	}
}

func (s *deadlines) remove(d *replicaDriver) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.heapIndex != schedule.NotInHeap {
		heap.Remove(&s.heap, d.heapIndex)
	}
}

func (s *deadlines) popExpired(now time.Time) []*replicaDriver {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*replicaDriver
	for len(s.heap) > 0 && !s.heap[0].deadline.After(now) {
		out = append(out, heap.Pop(&s.heap).(*replicaDriver))
	}
	return out
}

func (s *deadlines) next() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.heap) == 0 {
		return time.Time{}
	}
	return s.heap[0].deadline
}
