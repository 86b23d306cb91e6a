package coordinator

import (
	"iter"

	"logbook/engine/internal/broker/transaction"
)

// EndTransactionAndBump commits or aborts a transaction and bumps the producer epoch, so that a delayed or duplicated
// request cannot affect the next transaction (KIP-890). The producer must continue with the ID and epoch that the
// callback receives, and restart its sequence numbers at 0.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from transaction.Transaction.EndAndBump.
func (s *Coordinator) EndTransactionAndBump(id string, p Producer, commit bool, done func(next Producer, err error)) {
	fresh, err := s.host.NewProducerID()
	if err != nil {
		done(transaction.Nobody, err)
		return
	}
	s.updateTransaction(id, func(t transaction.Transaction) (transaction.Transaction, error) {
		return t.EndAndBump(s.now(), p, commit, fresh)
	}, func(t transaction.Transaction, err error) {
		if err != nil {
			t.Producer = transaction.Nobody
		}
		done(t.Producer, err)
	})
}

// FinishTransactionAndBump commits or aborts a transaction, bumps the producer epoch (KIP-890), and waits briefly for
// the transaction markers to be written.
func (s *Coordinator) FinishTransactionAndBump(id string, p Producer, commit bool, done func(next Producer, err error)) {
	s.EndTransactionAndBump(id, p, commit, func(next Producer, err error) {
		if err != nil {
			done(next, err)
			return
		}
		s.awaitMarkers(id, func() { done(next, nil) })
	})
}

// EnlistPartition adds partition p to the producer's transaction, and lets the producer append to p (KIP-890). To save
// coordinator writes, the same call also adds the produce request's other partitions that this broker leads.
//
// It can fail with any error of AddToTransaction or JoinTransaction.
func (s *Coordinator) EnlistPartition(id string, producer Producer, p Partition, otherPartitions iter.Seq[Partition], done func(error)) {
	s.host.Work(func() {
		open, epoch, err := s.node.TransactionSince(p, producer.ID, producer.Epoch)
		if err != nil || open {
			done(s.host.Fail(err))
			return
		}
		add, leaderEpochs := &participants{Partitions: []Partition{p}}, map[Partition]int32{p: epoch}
		for other := range otherPartitions {
			if _, seen := leaderEpochs[other]; seen {
				continue
			}
			if open, epoch, err := s.node.TransactionSince(other, producer.ID, producer.Epoch); err == nil && !open {
				add.Partitions, leaderEpochs[other] = append(add.Partitions, other), epoch
			}
		}
		s.verifyParticipant(TransactionCheck{Transactional: id, Producer: producer, Partition: &p, Add: add}, func(number int64, err error) {
			if err == nil {
				for _, added := range add.Partitions {
					// Let the producer append to this partition. Report a failure only for p, the partition that the caller is
					// writing to. Every other partition is checked again when its own batch is processed.
					failed := s.node.AdmitNewEpoch(added, leaderEpochs[added], producer.ID, producer.Epoch, number)
					if added == p {
						err = failed
					}
				}
			}
			done(s.host.Fail(err))
		})
	})
}

// EnlistGroup adds a group to a producer's transaction. If another broker is the transaction coordinator, it forwards
// the request.
//
// It fails with the same errors as AddToTransaction.
func (s *Coordinator) EnlistGroup(id string, producer Producer, group string, done func(error)) {
	q := TransactionCheck{Transactional: id, Producer: producer, Group: group, Add: &participants{Groups: []string{group}}}
	s.verifyParticipant(q, func(_ int64, err error) { done(s.host.Fail(err)) })
}
