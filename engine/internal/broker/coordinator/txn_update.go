package coordinator

import (
	"errors"

	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// updateTransaction queues a state change for a transactional ID, and runs the callback when the result is durable. It
// never succeeds on a broker that is no longer the coordinator.
func (s *Coordinator) updateTransaction(id string, step transactionStep, done func(transaction.Transaction, error)) {
	s.updateTransactionVia(Origin{}, id, step, done)
}

// updateTransactionVia is like updateTransaction for a request that arrived on a client's connection.
func (s *Coordinator) updateTransactionVia(
	via Origin, id string, step transactionStep, done func(transaction.Transaction, error),
) {
	fail := func(err error) { done(transaction.Transaction{}, s.host.Fail(err)) }
	if err := checkTransactionalID(id); err != nil {
		fail(err)
		return
	}
	if f := s.cfg.Format; f != nil && f != record.V2 {
		fail(fault.BadRequest("log format %d does not support transactions; use format 2", f.Version()))
		return
	}
	s.shards.withShard(s.groupPartition(id), func(sh *shard, err error) {
		if err == nil && sh.producers[id] == nil {
			err = sh.reserveTransactionalID(id)
		}
		if err != nil {
			fail(err)
			return
		}
		a := &txnUpdate{x: sh.ensureTxn(id), via: via, step: step, done: func(t transaction.Transaction, err error) { done(t, s.host.Fail(err)) }}
		a.start()
	})
}

// A transactionStep returns a transaction's next state, and the error for the producer.
type transactionStep func(transaction.Transaction) (transaction.Transaction, error)

// txnUpdate is a request to change a transaction's state. It ends in one of three ways:
//
//   - If the state changed, it is persisted before the response.
//   - If nothing changed, the broker confirms that it is still the coordinator before it responds.
//   - If the previous transaction is still completing (ErrBusy), the request waits for it and is retried once.
type txnUpdate struct {
	x       *txnEntry
	via     Origin
	step    transactionStep
	done    func(transaction.Transaction, error)
	retried bool

	next transaction.Transaction // the transaction's state after the update
	err  error
}

func (a *txnUpdate) start() { a.x.enqueue(queuedOp{run: a.run, fail: a.fail}) }

func (a *txnUpdate) fail(err error) { a.done(transaction.Transaction{}, err) }

func (a *txnUpdate) run() {
	x := a.x.sh.ensureTxn(a.x.id)
	if x != a.x { // the transactional ID expired while this request was queued
		a.x = x
		a.start()
		return
	}
	if a.retried && x.current.Producer != a.next.Producer {
		a.fail(transaction.ErrBusy) // the producer ID or epoch changed while this request waited; a retry could fence the current producer
		return
	}
	a.next, a.err = a.step(x.current)
	if err := a.checkConnection(); err != nil {
		a.fail(err)
		return
	}
	switch {
	case x.current.Changes(a.next):
		x.transition(a.next, a.finish)
	case errors.Is(a.err, transaction.ErrBusy):
		a.finish(nil)
	default:
		if x.current.State == "" {
			delete(x.sh.producers, x.id) // the transactional ID has no state, so drop its empty entry
		}
		x.sh.confirmLeadership(a.finish)
	}
}

// finish responds to the request, or schedules its retry. writeErr is the error from persisting the state or
// confirming leadership.
func (a *txnUpdate) finish(writeErr error) {
	switch {
	case writeErr != nil:
		a.fail(writeErr)
	case errors.Is(a.err, transaction.ErrBusy) && !a.retried:
		a.retried = true
		a.x.afterCompletion(markerWait, queuedOp{run: a.start, fail: a.fail})
	default:
		a.done(a.next, a.err)
	}
}
