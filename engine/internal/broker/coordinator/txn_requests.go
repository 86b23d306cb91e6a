package coordinator

import (
	"time"

	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// BeginProducer gives a producer its id and epoch, and fences earlier producers with the same transactional id.
// prevProducer is the id and epoch that the producer had before; both are -1 if it had none.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from transaction.Transaction.Init.
func (s *Coordinator) BeginProducer(id string, prevProducer Producer, timeout time.Duration, done func(Producer, error)) {
	fresh, err := s.host.NewProducerID()
	if err != nil {
		done(transaction.Nobody, err)
		return
	}
	limit := MaxTransaction
	if ms, ok := s.host.Image().BrokerSetting(s.cfg.ID, metadata.MaxTransaction); ok {
		limit = time.Duration(ms) * time.Millisecond
	}
	s.updateTransaction(id, func(t transaction.Transaction) (transaction.Transaction, error) {
		return t.Init(s.now(), prevProducer, fresh, timeout, limit)
	}, func(t transaction.Transaction, err error) { done(t.Producer, err) })
}

// maxTransactionGroups limits the consumer groups in one transaction, so that the transaction's state fits in one
// record.
const maxTransactionGroups = 100

// AddToTransaction adds partitions and groups to a producer's transaction. The producer must call it before writing to them.
//
// Errors: UnknownTopic, UnknownPartition, NotCoordinator, BadRequest, Unavailable, or any error from
// transaction.Transaction.Add.
func (s *Coordinator) AddToTransaction(id string, p Producer, partitions []Partition, groups []string, done func(error)) {
	s.AddToTransactionVia(Origin{}, id, p, partitions, groups, done)
}

// AddToTransactionVia is like AddToTransaction for a producer that ends its transactions with
// EndTransactionVia.
func (s *Coordinator) AddToTransactionVia(
	via Origin, id string, p Producer, partitions []Partition, groups []string, done func(error),
) {
	for _, of := range partitions {
		err := s.host.Image().Check(of)
		if err == nil && topic.Reserved(of.Topic) {
			err = fault.BadRequest("cannot add internal topic %q to a transaction", of.Topic)
		}
		if err != nil {
			done(s.host.Fail(err))
			return
		}
	}
	for _, name := range groups {
		if err := CheckGroup(name); err != nil {
			done(s.host.Fail(err)) // reject an invalid group name now, or the transaction could never complete
			return
		}
	}
	s.updateTransactionVia(via, id, func(t transaction.Transaction) (transaction.Transaction, error) {
		next, err := t.Add(s.now(), p, partitions, groups...)
		if err == nil && len(next.Groups) > maxTransactionGroups {
			return t, fault.BadRequest("a transaction cannot commit offsets for more than %d groups", maxTransactionGroups)
		}
		return next, err
	}, func(_ transaction.Transaction, err error) { done(err) })
}

// EndTransaction commits or aborts a transaction. The outcome is durable when done is called, and the markers follow asynchronously.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from transaction.Transaction.End.
func (s *Coordinator) EndTransaction(id string, p Producer, commit bool, done func(error)) {
	s.EndTransactionVia(Origin{}, id, p, commit, done)
}

// EndTransactionVia is like EndTransaction for a producer that keeps its epoch across transactions.
// It can also fail with ErrLateEnd.
func (s *Coordinator) EndTransactionVia(via Origin, id string, p Producer, commit bool, done func(error)) {
	s.updateTransactionVia(via, id, func(t transaction.Transaction) (transaction.Transaction, error) {
		return t.End(s.now(), p, commit)
	}, func(_ transaction.Transaction, err error) { done(err) })
}

// FinishTransaction commits or aborts a transaction, and then waits briefly for its markers to be written. As a
// result, read_committed consumers can normally see the committed records as soon as done is called.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from transaction.Transaction.End.
func (s *Coordinator) FinishTransaction(id string, p Producer, commit bool, done func(error)) {
	s.EndTransaction(id, p, commit, func(err error) {
		if err != nil {
			done(err)
			return
		}
		s.awaitMarkers(id, func() { done(nil) })
	})
}

// awaitMarkers calls done when a prepared transaction has completed, or after finishWait.
func (s *Coordinator) awaitMarkers(id string, done func()) {
	s.shards.withShard(s.groupPartition(id), func(sh *shard, err error) {
		if err != nil || sh.producers[id] == nil || !sh.producers[id].current.Ending() {
			done() // no need to wait: the transaction is complete, or has moved to another coordinator
			return
		}
		sh.producers[id].afterCompletion(finishWait, queuedOp{run: done, fail: func(error) { done() }})
	})
}

// Forget aborts the open transaction of a transactional ID and removes the ID, so that its producer must initialize
// again.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) Forget(id string, done func(error)) {
	s.updateTransaction(id, func(t transaction.Transaction) (transaction.Transaction, error) {
		if t.State == transaction.Ongoing || t.Ending() {
			return t.Expire(t.Deadline()), transaction.ErrBusy
		}
		return transaction.Transaction{}, nil
	}, func(_ transaction.Transaction, err error) { done(err) })
}
