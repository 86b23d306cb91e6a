package coordinator

import (
	"cmp"
	"errors"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
)

// JoinTransaction prepares partition p, which this broker leads, to accept a producer's transactional batch. It
// verifies with the transaction coordinator that the producer has added p to its open transaction.
//
// Errors: node.ErrNoTransaction, *node.ProducerFencedError, NotLeader, Unavailable, or any error from
// transaction.Transaction.Covers.
func (s *Coordinator) JoinTransaction(id string, b commitlog.ProducerBatch, p Partition, done func(error)) {
	s.host.Work(func() {
		open, epoch, err := s.node.TransactionSince(p, b.ID, b.Epoch)
		if err != nil || open {
			done(s.host.Fail(err))
			return
		}
		s.verifyParticipant(TransactionCheck{Transactional: id, Producer: Producer{ID: b.ID, Epoch: b.Epoch}, Partition: &p}, func(number int64, err error) {
			if err == nil {
				err = s.node.Admit(p, epoch, b.ID, b.Epoch, number)
			}
			done(s.host.Fail(err))
		})
	})
}

// verifyParticipant routes a TransactionCheck to the transaction's coordinator.
func (s *Coordinator) verifyParticipant(q TransactionCheck, done func(int64, error)) {
	s.callCoordinator(q.Transactional, func() { s.handleCheck(q, done) }, func(id uint64) Message { q.ID = id; return q }, func(m Message, err error) {
		r, _ := m.(TransactionChecked)
		if err == nil {
			err = r.toError()
		}
		done(r.Number, err)
	})
}

// handleCheck verifies that a producer has added a partition or consumer group to its open transaction. The callback
// receives a number that distinguishes this transaction from the producer's earlier ones.
func (s *Coordinator) handleCheck(q TransactionCheck, done func(int64, error)) {
	if add := q.Add; add != nil {
		q.Add = nil
		s.AddToTransaction(q.Transactional, q.Producer, add.Partitions, add.Groups, func(err error) {
			if err != nil {
				done(0, err)
				return
			}
			s.handleCheck(q, done)
		})
		return
	}

	s.lookupTransaction(q.Transactional, func(sh *shard, t transaction.Transaction, err error) {
		if err != nil {
			done(0, s.host.Fail(err))
			return
		}

		if q.Partition != nil {
			err = t.Covers(q.Producer, *q.Partition)
		} else {
			err = t.CoversGroup(q.Producer, q.Group)
		}
		if err == nil || errors.Is(err, transaction.ErrBusy) {
			done(t.Number, s.host.Fail(err))
			return
		}

		// A refusal is fatal to the producer, so it must not come from a deposed coordinator.
		sh.confirmLeadership(func(deposed error) {
			done(t.Number, s.host.Fail(cmp.Or(deposed, err)))
		})
	})
}

// transactionErrors maps each TransactionChecked.Reason to its error.
var transactionErrors = map[string]error{
	"busy":             transaction.ErrBusy,
	"fenced":           transaction.ErrFenced,
	"unknown_producer": transaction.ErrUnknownProducer,
	"state":            transaction.ErrState,
}

// checkResponse builds the reply to a broker that asked whether a partition or group is part of an open transaction.
func (s *Coordinator) checkResponse(id uint64, number int64, err error) TransactionChecked {
	r := TransactionChecked{ID: id, Number: number}
	r.Code, r.Err = s.encodeError(err)
	for reason, known := range transactionErrors {
		if errors.Is(err, known) {
			r.Reason = reason
		}
	}
	return r
}

// toError returns the error in the response, or nil if the check succeeded.
func (r TransactionChecked) toError() error {
	if err := transactionErrors[r.Reason]; err != nil {
		return err
	}
	return fault.From(r.Code, r.Err)
}
