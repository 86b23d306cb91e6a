package bench

import (
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// StampBytes is the size of the stamp that starts each benchmark record.
const StampBytes = 8

// A recordStamper tells the records of one measurement from all others in the topic. Its stamps
// are consecutive numbers from a random start, so they fit in the smallest value, whereas a key or
// a header would enlarge the record that is being measured. It is safe for concurrent use.
type recordStamper struct {
	first   uint64
	stamped atomic.Uint64 // records
}

func newRecordStamper() *recordStamper { return &recordStamper{first: rand.Uint64()} }

// stamp numbers values, and returns the number of the first. Numbers start at 0.
func (s *recordStamper) stamp(values [][]byte) uint64 {
	n := s.stamped.Add(uint64(len(values))) - uint64(len(values))
	for i, value := range values {
		binary.BigEndian.PutUint64(value, s.first+n+uint64(i))
	}
	return n
}

// identify returns the number of a value, or false if s did not stamp it.
func (s *recordStamper) identify(value []byte) (n uint64, ok bool) {
	if len(value) < StampBytes {
		return 0, false
	}
	n = binary.BigEndian.Uint64(value) - s.first
	return n, n < s.stamped.Load()
}

// A deliveryTracker holds the scheduled send time of each batch until its last record has been
// consumed. It is safe for concurrent use.
type deliveryTracker struct {
	stamper   *recordStamper
	batchSize uint64

	mu      sync.Mutex
	pending map[uint64]*pendingBatch // by the number of the first record
}

type pendingBatch struct {
	due  time.Time
	next uint64 // the number of the first record that has not been consumed
}

func newDeliveryTracker(batchSize int) *deliveryTracker {
	return &deliveryTracker{
		stamper:   newRecordStamper(),
		batchSize: uint64(batchSize),
		pending:   map[uint64]*pendingBatch{},
	}
}

// add stamps a batch that is about to be sent.
func (t *deliveryTracker) add(values [][]byte, due time.Time) {
	first := t.stamper.stamp(values)

	t.mu.Lock()
	defer t.mu.Unlock()
	t.pending[first] = &pendingBatch{due: due, next: first}
}

// deliver returns the scheduled send time of a consumed value. It returns false for another
// producer's record, and for a duplicate.
func (t *deliveryTracker) deliver(value []byte) (due time.Time, ok bool) {
	n, ok := t.stamper.identify(value)
	if !ok {
		return time.Time{}, false
	}
	first := n - n%t.batchSize

	t.mu.Lock()
	defer t.mu.Unlock()
	batch := t.pending[first]
	if batch == nil || n < batch.next {
		return time.Time{}, false
	}

	batch.next = n + 1
	if batch.next == first+t.batchSize {
		delete(t.pending, first)
	}
	return batch.due, true
}
