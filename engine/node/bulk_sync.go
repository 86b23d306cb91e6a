package node

import (
	"sync/atomic"

	"logbook/engine/vfs"
)

// bulkSync batches the fsyncs of replica operations and limits how many of them run concurrently. The operations are
// opening a log, closing it and starting a leader epoch, which a broker may do for ten thousand partitions at once.
type bulkSync struct {
	journal *vfs.Journal  // write-ahead log that lets many files share one fsync; nil if unavailable
	slots   chan struct{} // semaphore; each operation needs a few file descriptors
	count   *atomic.Int32
}

const (
	maxBulkOps      = 512 // maximum number of concurrent operations
	maxUnbatchedOps = 8   // fsyncs are batched above this many concurrent operations
)

func newBulkSync(journal *vfs.Journal) bulkSync {
	concurrency := maxUnbatchedOps
	if journal != nil {
		concurrency = max(maxUnbatchedOps, min(maxBulkOps, vfs.Descriptors()/8))
	}
	return bulkSync{journal: journal, slots: make(chan struct{}, concurrency), count: new(atomic.Int32)}
}

// acquire waits for a free slot. The caller must call release when the operation is done.
func (s bulkSync) acquire() (release func()) {
	s.slots <- struct{}{}
	many := s.count.Add(1) > maxUnbatchedOps && s.journal != nil
	if many {
		s.journal.Begin()
	}
	return func() {
		if many {
			s.journal.End()
		}
		s.count.Add(-1)
		<-s.slots
	}
}
