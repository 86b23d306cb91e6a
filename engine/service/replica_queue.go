package service

import (
	"sync"

	"logbook/engine/internal/schedule"
	"logbook/engine/node"
)

// replicaQueue creates and removes replicas in request order. Consecutive creations are batched, and so are
// consecutive removals, so that many topics share a few fsyncs. Only one goroutine at a time may add work to the queue.
type replicaQueue struct {
	schedule.Serial
	create func(...Partition) []error

	mu      sync.Mutex
	next    *creationBatch    // the batch that is still accepting partitions, or nil
	removal *[]Partition      // the removal that is still accepting partitions, or nil
	pending map[Partition]int // number of unfinished Do and Remove calls for each partition
}

// creationBatch is a set of replicas that are created together.
type creationBatch struct {
	all       []Partition
	callbacks []func([]error) // completion callbacks, one for each request in the batch
}

// Do runs f, which changes the replicas of the given partitions, after all previously queued work.
func (w *replicaQueue) Do(parts []Partition, f func()) {
	w.closeBatch(nil)
	w.addPending(parts, 1)
	w.Serial.Do(func() {
		f()
		w.addPending(parts, -1)
	})
}

// Remove queues a call of remove for the given replicas. If the last queued work is a removal that
// has not started, that one takes them instead.
func (w *replicaQueue) Remove(parts []Partition, remove func([]Partition)) {
	w.addPending(parts, 1)

	w.mu.Lock()
	begin := w.removal == nil
	if begin {
		w.next, w.removal = nil, new([]Partition)
	}
	all := w.removal
	*all = append(*all, parts...)
	w.mu.Unlock()
	if !begin {
		return
	}

	w.Serial.Do(func() {
		w.mu.Lock()
		if w.removal == all {
			w.removal = nil
		}
		w.mu.Unlock()

		remove(*all)
		w.addPending(*all, -1)
	})
}

// Pending reports whether a Do or Remove call for p is unfinished.
func (w *replicaQueue) Pending(p Partition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pending[p] > 0
}

func (w *replicaQueue) addPending(parts []Partition, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending == nil {
		w.pending = map[Partition]int{}
	}
	for _, p := range parts {
		if w.pending[p] += n; w.pending[p] == 0 {
			delete(w.pending, p)
		}
	}
}

// Create queues the creation of replicas and calls done with the first error, if any.
func (w *replicaQueue) Create(parts []Partition, done func(error)) {
	w.mu.Lock()
	c := w.next
	begin := c == nil
	if begin {
		c = new(creationBatch)
		w.next, w.removal = c, nil
	}
	from := len(c.all)
	c.all = append(c.all, parts...)
	c.callbacks = append(c.callbacks, func(errs []error) { done(node.First(errs[from : from+len(parts)])) })
	w.mu.Unlock()
	if !begin {
		return
	}
	w.Serial.Do(func() {
		w.closeBatch(c)
		errs := w.create(c.all...)
		for _, done := range c.callbacks {
			done(errs)
		}
	})
}

// closeBatch stops batch c from accepting more replicas to create; later requests start a new batch. If c is nil, it
// closes whichever batch or removal is open.
func (w *replicaQueue) closeBatch(c *creationBatch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c == nil || w.next == c {
		w.next = nil
	}
	if c == nil {
		w.removal = nil
	}
}
