package node

import (
	"container/heap"
	"sync"
	"time"
)

// noDeadline is the heapIndex of a replica that has no timer in the deadline heap.
const noDeadline = -1

// deadlines is a min-heap of the replicas' next timer deadlines. Postponing a deadline does not update the heap: the
// timer fires early, and the deadline is checked again then.
type deadlines struct {
	mu   sync.Mutex
	heap deadlineHeap
	wake func()
}

type deadlineHeap []*replicaDriver

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return deadlineLess(h[i], h[j]) }
func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}
func (h *deadlineHeap) Push(x any) {
	d := x.(*replicaDriver)
	d.heapIndex = len(*h)
	*h = append(*h, d)
}
func (h *deadlineHeap) Pop() any {
	old := *h
	d := old[len(old)-1]
	*h, d.heapIndex = old[:len(old)-1], noDeadline
	return d
}

// deadlineLess orders drivers by deadline, breaking ties by partition for determinism.
func deadlineLess(a, b *replicaDriver) bool {
	if a.deadline.Equal(b.deadline) {
		return a.partition.Compare(b.partition) < 0
	}
	return a.deadline.Before(b.deadline)
}

// set schedules a timer tick for the replica d no later than the given time.
func (s *deadlines) set(d *replicaDriver, at time.Time) {
	if at.IsZero() {
		return
	}
	s.mu.Lock()
	if d.heapIndex != noDeadline && !at.Before(d.deadline) {
		s.mu.Unlock()
		return
	}
	d.deadline = at
	if d.heapIndex == noDeadline {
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

// remove cancels d's deadline.
func (s *deadlines) remove(d *replicaDriver) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.heapIndex != noDeadline {
		heap.Remove(&s.heap, d.heapIndex)
	}
}

// popExpired removes and returns the drivers whose deadline has passed.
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
