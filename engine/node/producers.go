package node

import (
	"cmp"
	"container/list"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// An idempotent producer puts sequence numbers on its batches, so that the leader can detect retries (KIP-98). The
// leader keeps each producer's latest batches in memory. It loads them from the log on first use in each leader epoch,
// so deduplication survives restarts and failovers.

// batchesPerProducer is the maximum number of batches that a producer may have in flight.
const batchesPerProducer = 5

// maxProducers limits the producers tracked per partition. The least recently used one is evicted, and may then
// continue with any sequence number.
const maxProducers = 20_000

// SequenceError means that a producer's batch has an out-of-order sequence number.
type SequenceError struct {
	Partition     Partition
	ProducerID    int64
	Expected, Got int32
}

func (e *SequenceError) Error() string {
	return fmt.Sprintf("node: %s: out-of-order sequence number from producer %d: got %d, expected %d",
		e.Partition, e.ProducerID, e.Got, e.Expected)
}

func (*SequenceError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.OutOfOrderSequenceNumber
}

// ProducerFencedError means that the producer ID has since been used with a higher epoch.
type ProducerFencedError struct {
	Partition    Partition
	ProducerID   int64
	Epoch, Known int16
}

func (e *ProducerFencedError) Error() string {
	return fmt.Sprintf("node: %s: producer %d is fenced: its epoch %d is older than the current epoch %d",
		e.Partition, e.ProducerID, e.Epoch, e.Known)
}

func (*ProducerFencedError) Fault() (failure.Code, fault.Number) {
	return failure.Fenced, fault.InvalidProducerEpoch
}

// producerCache is a leader's producer state for one partition.
type producerCache struct {
	// Invariant: byID and recent hold the same producers, at most maxProducers.
	byID   map[int64]*producerState
	recent list.List // producer IDs, least recently used first
}

type producerState struct {
	// epoch is the producer epoch. A batch with a lower one comes from an instance that has been
	// replaced, and would duplicate its successor's work.
	epoch    int16
	lruEntry *list.Element // element in producerCache.recent
	// batches has the latest batches of this producer epoch, oldest first: as many as can be in
	// flight, so that any retry finds its original and is not stored twice.
	batches []*producerBatch
	refused []int32 // sequence numbers that checkFirstBatch has refused in this epoch, until a batch is accepted

	inTxn bool // a transaction is open
	// lastEndedTxn is used to drop duplicate transaction markers. A producer's transactions are numbered in order, and
	// this is the highest one committed or aborted in this leader epoch, or 0.
	lastEndedTxn  int64
	pendingMarker *pendingAppend     // the producer's latest commit or abort marker, while it is in flight
	marker        commitlog.Appended // offset of the producer's latest commit or abort marker, once it is stored
}

// getOrCreate returns a producer's state and marks it as recently used. A new producer starts at the given epoch.
func (s *producerCache) getOrCreate(id int64, epoch int16) *producerState {
	st := s.byID[id]
	if st == nil {
		st = &producerState{epoch: epoch, lruEntry: s.recent.PushBack(id)}
		s.byID[id] = st
	}
	s.recent.MoveToBack(st.lruEntry)
	if len(s.byID) > maxProducers {
		delete(s.byID, s.recent.Remove(s.recent.Front()).(int64))
	}
	return st
}

// expire removes the producers that the log has forgotten, except those that have begun to write again.
func (s *producerCache) expire(ids []int64) {
	for _, id := range ids {
		st := s.byID[id]
		inFlight := func(b *producerBatch) bool { return b.append != nil }
		if st == nil || st.inTxn || st.pendingMarker != nil || slices.ContainsFunc(st.batches, inFlight) {
			continue
		}
		s.recent.Remove(st.lruEntry)
		delete(s.byID, id)
	}
	if len(ids) > 0 {
		s.byID = maps.Collect(maps.All(s.byID)) // a map never shrinks
	}
}

// setEpoch switches to a new producer epoch, which restarts the sequence at 0.
func (st *producerState) setEpoch(epoch int16) {
	if epoch != st.epoch {
		st.epoch, st.batches, st.refused = epoch, nil, nil
	}
}

func (st *producerState) endTransaction() {
	st.inTxn = false
	for _, b := range st.batches {
		b.ended = true
	}
}

type producerBatch struct {
	first, last int32
	at          commitlog.Appended
	append      *pendingAppend // set while the batch is in flight

	// ended is set once a marker follows the batch. A later transaction's batch with the same
	// sequence numbers is then no retry: librdkafka reuses those of an unanswered, aborted batch.
	ended bool
}

func nextSequence(sequence int32) int32 {
	if sequence == math.MaxInt32 {
		return 0
	}
	return sequence + 1
}

// checkBatch validates a batch's epoch, transaction state and sequence number. If the batch is a retry, it returns the
// original.
//
// A gap in the sequence means that an earlier batch has failed. If this one were accepted, the
// retry of that batch would be out of order, and its records would be lost.
func (s *producerCache) checkBatch(p Partition, b commitlog.ProducerBatch) (duplicate *producerBatch, err error) {
	st := s.byID[b.ID]
	switch {
	case st != nil && b.Epoch < st.epoch:
		return nil, &ProducerFencedError{Partition: p, ProducerID: b.ID, Epoch: b.Epoch, Known: st.epoch}
	case b.Transactional && (st == nil || !st.inTxn):
		return nil, ErrNoTransaction
	case !b.Transactional && st != nil && st.inTxn:
		return nil, ErrOutsideTransaction
	case st == nil || len(st.refused) > 0:
		return nil, nil // an unknown producer may start at any sequence number, but see checkFirstBatch
	case b.Epoch > st.epoch:
		if b.First != 0 {
			return nil, &SequenceError{Partition: p, ProducerID: b.ID, Expected: 0, Got: b.First}
		}
		return nil, nil
	}
	for _, old := range st.batches {
		if old.first == b.First && old.last == b.Last {
			if old.ended {
				return nil, errSequenceReused
			}
			return old, nil
		}
	}
	if n := len(st.batches); n > 0 {
		if expected := nextSequence(st.batches[n-1].last); b.First != expected {
			return nil, &SequenceError{Partition: p, ProducerID: b.ID, Expected: expected, Got: b.First}
		}
	}
	return nil, nil
}

// errSequenceReused has a code after which librdkafka can abort and bump its epoch. That of a
// SequenceError would be fatal to it.
var errSequenceReused = fault.New(failure.BadRequest, fault.UnknownProducerID,
	"node: the batch reuses the sequence numbers of an ended transaction; "+
		"abort and reinitialize the producer")

// errNotARetry refuses a batch that would otherwise be acknowledged without being stored.
var errNotARetry = fault.New(failure.BadRequest, fault.UnknownProducerID,
	"node: the batch reuses the sequence numbers of other records; create a new producer")

// errResendInOrder makes a producer retry, starting with its oldest unacknowledged batch.
var errResendInOrder = fault.New(failure.Unavailable, fault.NotLeaderForPartition,
	"node: the producer's first batch in this partition does not start at sequence number 0; try again")

// maxRefusals is how often checkFirstBatch refuses a producer. One that retries its batches needs fewer attempts.
const maxRefusals = 3 * batchesPerProducer

// Order is what a connection knows of a batch's place among its producer's unacknowledged batches.
type Order int8

const (
	OrderUnknown Order = iota // the connection does not follow the producer's retries
	OrderNew                  // the batch may follow one that has failed
	OrderOldest               // the batch begins a round of retries
)

// checkFirstBatch refuses a batch that may have overtaken its producer's first one, which would then be lost
// (KAFKA-15591). d.mu must be held.
//
// The earlier batches may also never come: the partition has forgotten them, they were rejected for good, or they went
// to a deleted topic. So the refusal is retriable, and the oldest batch is accepted when it arrives again.
//
// If the order is unknown, only a partition that has never held a record refuses. It then treats the batch with
// the lowest sequence number that may be in flight as the oldest.
func (d *replicaDriver) checkFirstBatch(b commitlog.ProducerBatch, order Order) error {
	st := d.producers.byID[b.ID]
	started, refused := st != nil && len(st.batches) > 0, st != nil && len(st.refused) > 0
	if b.First == 0 || started || order == OrderOldest {
		return nil
	}
	if order == OrderUnknown && !refused && d.log.EndOffset() > 0 {
		return nil
	}

	st = d.producers.getOrCreate(b.ID, b.Epoch)
	st.setEpoch(b.Epoch)
	inFlight := st.refused[max(0, len(st.refused)-batchesPerProducer):]
	oldest := order == OrderUnknown && len(inFlight) > 0 && b.First == slices.Min(inFlight)
	if oldest || len(st.refused) == maxRefusals {
		return nil
	}
	st.refused = append(st.refused, b.First)
	return errResendInOrder
}

func (s *producerCache) addBatch(b commitlog.ProducerBatch, at commitlog.Appended, a *pendingAppend) {
	st := s.getOrCreate(b.ID, b.Epoch)
	st.setEpoch(b.Epoch)
	if b.Marker {
		st.endTransaction()
		return
	}
	st.inTxn, st.refused = b.Transactional, nil
	st.batches = append(st.batches, &producerBatch{first: b.First, last: b.Last, at: at, append: a})
	if len(st.batches) > batchesPerProducer {
		st.batches = st.batches[1:]
	}
}

// assertInvariants panics if the state is inconsistent after a producer's batch was added. It runs
// in test binaries only.
func (s *producerCache) assertInvariants(id int64) {
	st := s.byID[id]
	if len(s.byID) != s.recent.Len() || len(s.byID) > maxProducers ||
		st.lruEntry != s.recent.Back() || len(st.batches) > batchesPerProducer {
		panic(fmt.Sprintf("node: invariant violated: %d producers, %d in the LRU list, %d batches of producer %d",
			len(s.byID), s.recent.Len(), len(st.batches), id))
	}
}

// loadProducers rebuilds the producer state from the log. The caller must hold d.roleMu for reading or writing, and no
// append may be in flight.
//
// If the batches after the latest snapshot are corrupt, idempotent writes wait for a failover.
// Without another in-sync replica, Kafka's idempotent producers fail. Logbook's own continue
// without numbering, and fail an append whose outcome is unknown instead of retrying it.
func (d *replicaDriver) loadProducers() error {
	s := &producerCache{byID: map[int64]*producerState{}}
	add := func(b commitlog.ProducerBatch, at commitlog.Appended) { s.addBatch(b, at, nil) }
	err := d.checkCorruption(d.log.ProducerBatches(add))
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.producersCorrupt = fault.Is[*commitlog.CorruptionError](err)
		return err
	}
	d.producers = s
	return nil
}

// needsProducers reports whether the producer state has yet to be loaded. Corruption elsewhere in the log is no
// obstacle, because loading reads only the latest snapshot and the batches after it. d.mu must be held.
func (d *replicaDriver) needsProducers() bool { return d.producers == nil && !d.producersCorrupt }

// checkProducer validates an idempotent append. It marks a retry as a duplicate, and adds a new batch to the producer
// state. d.mu must be held.
func (d *replicaDriver) checkProducer(a *pendingAppend) error {
	if !a.idempotent {
		return nil
	}
	b := a.producer
	if d.producers == nil {
		return d.producerLoadError()
	}
	if b.Marker {
		return d.producers.checkMarker(d.partition, a)
	}
	old, err := d.producers.checkBatch(d.partition, b)
	if err != nil {
		// A leader with a failed disk may not know that it was replaced, and that the producer has
		// moved on. The disk error makes the producer retry, where err would stop it.
		return cmp.Or(d.log.Usable(), err)
	}
	if old != nil {
		a.duplicate, a.original, a.stored = true, old.append, old.at
		return nil
	}
	if err := d.checkFirstBatch(b, a.Order); err != nil {
		return err
	}
	d.producers.addBatch(b, commitlog.Appended{}, a)
	if testing.Testing() {
		d.producers.assertInvariants(b.ID)
	}
	return nil
}

// producerLoadError returns the error to give a producer when its state cannot be loaded from the log. If the log is
// corrupt and the ISR has other members, the error is retriable, because one of them will become the leader. d.mu must
// be held.
func (d *replicaDriver) producerLoadError() error {
	corruption := d.corruption.Load()
	switch {
	case corruption == nil:
		return ErrProducersUnknown
	case d.machine.InSync() > 1:
		return fmt.Errorf("%w: this replica is corrupt and is waiting for a leader change: %v",
			ErrProducersUnknown, *corruption)
	}
	return *corruption
}

// ErrProducersUnknown means that the producer state could not be loaded from the log.
var ErrProducersUnknown = fault.New(failure.Unavailable, 0, "node: cannot load producer state from the log; try again")
