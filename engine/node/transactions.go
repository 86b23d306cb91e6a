package node

import (
	"fmt"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// A leader accepts transactional batches only after the coordinator confirms that the partition is part of the
// transaction (KIP-890). This prevents hanging transactions, which never get a marker and block read_committed
// consumers.

// ErrNoTransaction means that a transactional batch arrived while its producer had no open transaction in the
// partition.
var ErrNoTransaction = fault.New(failure.BadRequest, fault.InvalidTxnState,
	"node: the producer has no open transaction in this partition")

// ErrOutsideTransaction means that a non-transactional batch arrived while its producer had an open transaction in the
// partition.
var ErrOutsideTransaction = fault.New(failure.BadRequest, fault.InvalidTxnState,
	"node: the producer has an open transaction in this partition; commit or abort it before a non-transactional write")

// TransactionSince reports whether a producer has a transaction open in p at producerEpoch or later, and returns the
// leader epoch. A transaction of an older producer epoch does not count: the coordinator has already ended it and only
// its marker is outstanding, so new batches must not join it.
//
// It must not be called from an append's done callback. It fails if this node is not the leader or the
// replica is offline, and with ErrProducersUnknown if the producer state cannot be loaded.
func (n *Node) TransactionSince(p Partition, producer int64, producerEpoch int16) (open bool, epoch int32, err error) {
	d, state, err := n.snapshot(p, false)
	if err == nil {
		err = d.ensureProducers()
	}
	if err != nil {
		return false, 0, n.wrapError(p, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.producers == nil {
		return false, 0, d.producerLoadError()
	}
	st := d.producers.byID[producer]
	return st != nil && st.inTxn && st.epoch >= producerEpoch, state.LeaderEpoch, nil
}

// Admit lets a producer write transactional batches to p. Call it after the coordinator has verified that p is part of
// the transaction. txnNumber identifies the transaction, and increases with each one that the producer starts.
//
// epoch is the leader epoch from before the verification, as returned by [Node.TransactionSince]. Admit fails if the
// leader epoch has changed, because another leader may have ended the transaction.
//
// Errors: ErrNoTransaction (already ended), *ProducerFencedError, replica.ErrLeadershipLost, *NotLeaderError, or an
// error because the replica is missing or offline.
func (n *Node) Admit(p Partition, epoch int32, producer int64, producerEpoch int16, txnNumber int64) error {
	return n.admit(p, epoch, producer, producerEpoch, txnNumber, false)
}

// AdmitNewEpoch opens a verified transaction in p for a producer that bumps its epoch with every transaction
// (KIP-890). The first batch must have sequence number 0. Otherwise the second batch could be accepted while the first
// is still being retried.
//
// See [Node.Admit] for the parameters and errors.
func (n *Node) AdmitNewEpoch(p Partition, epoch int32, producer int64, producerEpoch int16, number int64) error {
	return n.admit(p, epoch, producer, producerEpoch, number, true)
}

func (n *Node) admit(p Partition, epoch int32, producer int64, producerEpoch int16, number int64, newEpoch bool) error {
	d, err := n.lookupDriver(p)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.checkLeader(); err != nil {
		return n.wrapError(p, err)
	}
	switch {
	case d.machine.LeaderEpoch() != epoch:
		return replica.ErrLeadershipLost
	case d.producers == nil:
		return d.producerLoadError()
	}
	st := d.producers.getOrCreate(producer, producerEpoch)
	switch {
	case producerEpoch < st.epoch:
		return &ProducerFencedError{Partition: p, ProducerID: producer, Epoch: producerEpoch, Known: st.epoch}
	case number <= st.lastEndedTxn:
		return ErrNoTransaction
	}
	if producerEpoch > st.epoch || newEpoch && len(st.batches) == 0 {
		st.setEpoch(producerEpoch)
		// Add a placeholder batch that ends at sequence number -1, so that the producer's next batch must start at 0.
		st.batches = []*producerBatch{{first: 0, last: -1}}
	}
	st.inTxn = true
	return nil
}

// End is a request to write a transaction marker.
type End struct {
	Marker record.Marker
	// Number identifies which of the producer's transactions to end; 0 means whichever is open. If that transaction has
	// already ended, the marker is dropped, so that a delayed retry cannot end the next one.
	Number int64
	// LeaderEpoch is the required leader epoch, or AnyEpoch.
	LeaderEpoch int32
}

// EndTransaction stores the marker that ends a producer's transaction in a partition that this node leads,
// and calls done, once, when all in-sync replicas have it.
//
// Errors: any error from Append, *ProducerFencedError.
func (n *Node) EndTransaction(p Partition, end End, done func(error)) {
	b, err := commitlog.NewMarker(end.Marker, n.opt.Log.Now())
	if err != nil {
		done(err)
		return
	}
	n.append(p, &pendingAppend{
		acks: replica.Quorum, epoch: end.LeaderEpoch, batch: b, txnNumber: end.Number,
		done: func(_ commitlog.Appended, err error) { done(err) },
	})
}

// ensureProducers loads the producer state, unless it is already loaded or corruption has prevented that.
func (d *replicaDriver) ensureProducers() error {
	d.mu.Lock()
	known := !d.needsProducers()
	d.mu.Unlock()
	if known {
		return nil
	}
	defer d.lockRole()()
	d.mu.Lock()
	known, err := !d.needsProducers(), d.checkLeader()
	d.mu.Unlock()
	if known || err != nil {
		return err
	}
	if err := d.loadProducers(); err != nil && d.corruption.Load() == nil {
		return fmt.Errorf("%w: %w", ErrProducersUnknown, err)
	}
	return nil
}

// checkMarker validates a transaction marker. It flags a repeated marker as a duplicate, and applies a new one to the
// producer state.
func (s *producerCache) checkMarker(p Partition, a *pendingAppend) error {
	b := a.producer
	st := s.getOrCreate(b.ID, b.Epoch)
	if b.Epoch < st.epoch {
		return &ProducerFencedError{Partition: p, ProducerID: b.ID, Epoch: b.Epoch, Known: st.epoch}
	}
	if a.txnNumber != 0 && a.txnNumber <= st.lastEndedTxn {
		// This request is a retry for a transaction that has already ended. Write nothing, and reply once the producer's
		// latest marker is replicated.
		a.duplicate, a.original, a.stored = true, st.pendingMarker, st.marker
		return nil
	}
	st.setEpoch(b.Epoch)
	st.refused = nil
	st.endTransaction()
	st.lastEndedTxn = max(st.lastEndedTxn, a.txnNumber)
	st.pendingMarker = a
	return nil
}
