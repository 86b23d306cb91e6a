package stage

import (
	"container/heap"
	"time"
)

type event struct {
	at    time.Duration // as in Stage.Now
	order int           // among the events that are due at the same time
	do    func()
}

// eventQueue holds events in the order of their times, and then of their arrival. Most events are
// due at once, so they bypass the heap, in which thousands of timeouts wait.
type eventQueue struct {
	immediate []event
	taken     int // from immediate
	later     eventHeap
	added     int
}

func (q *eventQueue) add(now, delay time.Duration, do func()) {
	q.added++
	e := event{now + min(delay, Forever-now), q.added, do}
	if delay == 0 {
		q.immediate = append(q.immediate, e)
		return
	}
	q.later = append(q.later, e)
	heap.Fix(&q.later, len(q.later)-1) // Push and Pop would allocate
}

// first returns the next event, or nil if there is none.
func (q *eventQueue) first() *event {
	switch {
	case q.taken < len(q.immediate) && (len(q.later) == 0 || q.immediate[q.taken].precedes(q.later[0])):
		return &q.immediate[q.taken]
	case len(q.later) > 0:
		return &q.later[0]
	}
	return nil
}

// take removes the next event, which must exist.
func (q *eventQueue) take() event {
	e := *q.first()
	if last := len(q.later) - 1; last >= 0 && q.later[0].order == e.order {
		q.later[0], q.later[last] = q.later[last], event{}
		q.later = q.later[:last]
		heap.Fix(&q.later, 0)
		return e
	}

	q.taken++
	if q.taken == len(q.immediate) {
		q.immediate, q.taken = q.immediate[:0], 0
	}
	return e
}

func (e event) precedes(other event) bool {
	return e.at < other.at || e.at == other.at && e.order < other.order
}

// eventHeap implements heap.Interface.
type eventHeap []event

func (h *eventHeap) Len() int           { return len(*h) }
func (h *eventHeap) Less(i, j int) bool { return (*h)[i].precedes((*h)[j]) }
func (h *eventHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *eventHeap) Push(e any)         { *h = append(*h, e.(event)) }

func (h *eventHeap) Pop() any {
	e := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return e
}
