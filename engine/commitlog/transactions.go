package commitlog

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"logbook/engine/record"
)

// A transaction is open in a partition until its marker (record.Marker) is written. For read_committed consumers, the
// log tracks the last stable offset and the aborted transactions (KIP-98). Both are derived from the transaction
// boundaries in the segment indexes.

// Transaction is a producer's transaction in a log.
type Transaction struct {
	ProducerID  int64
	First, Last int64 // offsets of the first record and the marker; Last is -1 while the transaction is open
	Aborted     bool
}

// Covers reports whether f belongs to the transaction.
func (t Transaction) Covers(f record.Frame) bool {
	return f.Attributes.Transactional() && f.ProducerID == t.ProducerID &&
		f.BaseOffset >= t.First && (t.Last < 0 || f.BaseOffset <= t.Last)
}

// txnEvent is a transaction boundary: the transaction's first batch in a segment, or its marker.
type txnEvent struct {
	producer int64
	offset   int64
	kind     txnEventKind
}

type txnEventKind uint8

const (
	txnBegin txnEventKind = iota
	txnCommit
	txnAbort
)

// txnEventOf returns the event for a transactional frame, or nil for any other.
func txnEventOf(f *record.Frame) *txnEvent {
	if !f.Attributes.Transactional() {
		return nil
	}
	t := &txnEvent{producer: f.ProducerID, offset: f.BaseOffset}
	if f.Attributes.Control() {
		m, ok := f.Marker()
		if !ok {
			return nil
		}
		t.kind = txnAbort
		if m.Commit {
			t.kind = txnCommit
		}
	}
	return t
}

// addTxnEvent records a transaction boundary in the segment's index. Only markers and each transaction's first batch
// in the segment are recorded.
func (x *index) addTxnEvent(t txnEvent) {
	if x.openTxns == nil {
		x.openTxns = map[int64]bool{}
		for _, before := range x.txnEvents {
			x.openTxns[before.producer] = before.kind == txnBegin
		}
	}
	if t.kind == txnBegin && x.openTxns[t.producer] {
		return
	}
	x.openTxns[t.producer] = t.kind == txnBegin
	x.txnEvents = append(x.txnEvents, t)
}

// txnState tracks a log's open and aborted transactions.
type txnState struct {
	none atomic.Bool // true if the log has no transactions, which lets readers skip the lock

	mu     sync.Mutex
	loaded bool            // the fields below are loaded, and appends keep them current
	open   map[int64]int64 // first offset of each open transaction, by producer ID
	first  int64           // first offset of the earliest open transaction, or MaxInt64
	// ended has the finished transactions whose marker is not yet below the high watermark, in marker
	// order. They still hold back the last stable offset, because a truncation could reopen them.
	ended   []Transaction
	aborted []Transaction // all aborted transactions, in marker order
}

func (s *txnState) reset() {
	s.open, s.first, s.ended, s.aborted = map[int64]int64{}, math.MaxInt64, nil, nil
}

func (s *txnState) applyEvent(t txnEvent) {
	first, open := s.open[t.producer]
	switch {
	case t.kind == txnBegin && !open:
		s.open[t.producer], s.first = t.offset, min(s.first, t.offset)
	case t.kind != txnBegin && open:
		delete(s.open, t.producer)
		if first == s.first {
			s.first = math.MaxInt64
			for _, other := range s.open {
				s.first = min(s.first, other)
			}
		}
		done := Transaction{ProducerID: t.producer, First: first, Last: t.offset, Aborted: t.kind == txnAbort}
		s.ended = append(s.ended, done)
		if done.Aborted {
			s.aborted = append(s.aborted, done)
		}
	}
}

// trackTransactions updates the open and aborted transactions from newly written batches. l.writeMu must be held.
func (l *Log) trackTransactions(frames []frameRef) {
	for i := range frames {
		if frames[i].txn == nil {
			continue
		}
		l.transactions.none.Store(false)
		l.transactions.withLoaded(func(s *txnState) { s.applyEvent(*frames[i].txn) })
	}
}

// hasTransactions reports whether s may contain transactional batches. Log.writeMu must be held.
func (s *segment) hasTransactions() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.transactional || s.index != nil && len(s.index.txnEvents) > 0
}

// invalidateTransactions discards the transaction state, which is reloaded on next use. l.writeMu must be held, except
// during Open.
func (l *Log) invalidateTransactions() {
	s := &l.transactions
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reset()
	s.loaded = !slices.ContainsFunc(l.segments, (*segment).hasTransactions)
	s.none.Store(s.loaded)
}

// forEachTxnEvent calls visit with the transaction boundaries in the segments' indexes. It does not need l.writeMu.
func (l *Log) forEachTxnEvent(segments []*segment, visit func(txnEvent)) error {
	for _, s := range segments {
		events, err := l.segmentTxnEvents(s)
		if err != nil && !l.isDeleted(s) {
			return err
		}
		for _, t := range events {
			visit(t)
		}
	}
	return nil
}

func (l *Log) segmentTxnEvents(s *segment) (events []txnEvent, err error) {
	s.mu.RLock()
	loaded := s.index != nil
	if loaded {
		events = s.index.txnEvents
	}
	s.mu.RUnlock()
	if loaded || !s.transactional {
		return events, nil
	}
	if x, err := l.loadIndex(s, s.size); err == nil && x.covered == s.size {
		return x.txnEvents, nil // do not keep the whole index in memory just for its transaction boundaries
	}
	err = s.withIndex(l, s.size, func(x *index) { events = x.txnEvents })
	return events, err
}

// withTransactions calls fn with the log's transaction state, if any, loading it if necessary. No truncation can occur
// between the load and the call.
func (l *Log) withTransactions(fn func(s *txnState)) error {
	s := &l.transactions
	if s.none.Load() || s.withLoaded(fn) {
		return nil
	}
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if l.closed.Load() {
		return ErrClosed
	}
	if err := l.loadTransactions(); err != nil {
		return err
	}
	s.withLoaded(fn)
	return nil
}

// withLoaded reports whether the transaction state is loaded and, if it is, calls f with s locked.
func (s *txnState) withLoaded(f func(s *txnState)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loaded {
		f(s)
	}
	return s.loaded
}

// loadTransactions rebuilds the transaction state from the indexes if necessary. l.writeMu must be held.
func (l *Log) loadTransactions() error {
	s := &l.transactions
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loaded {
		return nil // loaded by a concurrent call
	}
	s.reset()
	if err := l.forEachTxnEvent(l.segments, s.applyEvent); err != nil {
		return err
	}
	s.loaded = true
	s.none.Store(len(s.open)+len(s.ended) == 0)
	return nil
}

// StableOffset returns the last stable offset: the first offset of the earliest transaction that has no marker below
// highWatermark, or highWatermark if that is lower.
//
// Errors: ErrClosed, or *CorruptionError if an index is missing and its segment is corrupt.
func (l *Log) StableOffset(highWatermark int64) (int64, error) {
	stable := highWatermark
	if err := l.withTransactions(func(s *txnState) {
		for len(s.ended) > 0 && s.ended[0].Last < highWatermark {
			s.ended = s.ended[1:]
		}
		stable = min(stable, s.first)
		for _, t := range s.ended {
			stable = min(stable, t.First)
		}
		stable = max(stable, min(highWatermark, l.StartOffset()))
	}); err != nil {
		return 0, err
	}
	return stable, nil
}

// Aborted returns the aborted transactions that overlap the offsets [from, to), in marker order.
//
// It returns the same errors as StableOffset.
func (l *Log) Aborted(from, to int64) (out []Transaction, err error) {
	err = l.withTransactions(func(s *txnState) {
		for _, t := range s.aborted[sort.Search(len(s.aborted), func(i int) bool { return s.aborted[i].Last >= from }):] {
			if t.First < to {
				out = append(out, t)
			}
		}
	})
	return out, err
}

// OpenTransactions returns the transactions that have no marker yet, in the order of their first records.
//
// It returns the same errors as StableOffset.
func (l *Log) OpenTransactions() (out []Transaction, err error) {
	err = l.withTransactions(func(s *txnState) { out = s.listOpen() })
	return out, err
}

func (s *txnState) listOpen() []Transaction {
	out := make([]Transaction, 0, len(s.open))
	for producer, first := range s.open {
		out = append(out, Transaction{ProducerID: producer, First: first, Last: -1})
	}
	slices.SortFunc(out, func(a, b Transaction) int { return cmp.Compare(a.First, b.First) })
	return out
}

// pruneBelow drops the transactions that ended below the log start offset.
func (s *txnState) pruneBelow(start int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := sort.Search(len(s.aborted), func(i int) bool { return s.aborted[i].Last >= start })
	s.aborted = s.aborted[n:]
	s.ended = s.ended[sort.Search(len(s.ended), func(i int) bool { return s.ended[i].Last >= start }):]
}

// pruneAborted forgets the aborted transactions whose abort markers compaction has removed, given the sorted marker
// offsets. If a fetch still listed such a transaction, the Kafka consumer would wait for its marker forever and skip
// the producer's later records.
func (s *txnState) pruneAborted(markers []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aborted = slices.DeleteFunc(s.aborted, func(t Transaction) bool {
		_, removed := slices.BinarySearch(markers, t.Last)
		return removed
	})
}

// txnOutcome is a transaction's state during compaction.
type txnOutcome struct {
	Transaction
	hasRecords bool  // compaction has kept at least one of the transaction's records
	firstKept  int64 // base offset of the first batch with such a record
}

func (o *txnOutcome) isOpen() bool { return o.Last < 0 }

func (c *compaction) loadOutcomes() error {
	var s txnState
	s.reset()
	c.firstMarkers = map[int64]int64{}
	err := c.log.forEachTxnEvent(c.view.segments, func(t txnEvent) {
		s.applyEvent(t)
		_, seen := c.firstMarkers[t.producer]
		if !seen && t.kind != txnBegin && c.view.start > 0 && t.offset >= c.view.start {
			c.firstMarkers[t.producer] = t.offset
		}
	})
	if err != nil {
		return err
	}
	c.stableOffset = s.first
	c.transactions = map[int64][]*txnOutcome{}
	// Add finished transactions before open ones, so that each producer's list is in offset order.
	for _, t := range slices.Concat(s.ended, s.listOpen()) {
		c.transactions[t.ProducerID] = append(c.transactions[t.ProducerID], &txnOutcome{Transaction: t})
	}
	return nil
}

// outcomeOf returns the state (committed, aborted or open) of the transaction that contains batch f, or nil if there
// is no such transaction.
func (c *compaction) outcomeOf(f record.Frame) *txnOutcome {
	if !f.Attributes.Transactional() {
		return nil
	}
	return c.transactionAt(f.ProducerID, f.BaseOffset)
}

// transactionAt returns the producer's transaction that spans an offset, or nil if there is none.
func (c *compaction) transactionAt(producer, offset int64) *txnOutcome {
	all := c.transactions[producer]
	i := sort.Search(len(all), func(i int) bool { return all[i].isOpen() || all[i].Last >= offset })
	if i == len(all) || all[i].First > offset {
		return nil
	}
	return all[i]
}
