package coordinator

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// Transactions (KIP-98) use two-phase commit. The coordinator of a transactional ID persists each state change in
// GroupsTopic before acting on it. Once the outcome is durable, it sends the markers; see txn_markers.go.

// Producer identifies a transactional producer.
type Producer = transaction.Producer

// MaxTransaction is the default transaction.max.timeout.ms, and transactionalIDExpiry is how long an unused
// transactional ID is kept. Both match Kafka's defaults.
const (
	MaxTransaction        = 15 * time.Minute
	transactionalIDExpiry = 7 * 24 * time.Hour
)

// txnEntry is the coordinator's state for one transactional ID.
type txnEntry struct {
	opQueue
	id      string
	current transaction.Transaction  // durable state
	next    *transaction.Transaction // state whose write is in flight, or nil
	timer   *schedule.Timer
	waiters []*queuedOp // operations waiting for the markers to be written

	connection Connection // the latest one that the producer has used in its epoch, or 0
}

// ensureTxn returns the entry for a transactional ID, creating it if necessary.
func (sh *shard) ensureTxn(id string) *txnEntry {
	x := sh.producers[id]
	if x == nil {
		x = &txnEntry{opQueue: opQueue{sh: sh}, id: id}
		sh.producers[id] = x
	}
	return x
}

// latest returns the newest state, even if its write is still in flight.
func (x *txnEntry) latest() transaction.Transaction {
	if x.next != nil {
		return *x.next
	}
	return x.current
}

// producerRecord encodes the state of a transactional ID. The zero state yields a tombstone.
func producerRecord(id string, t transaction.Transaction) record.Record {
	key, _ := json.Marshal(recordKey{Transactional: id}) // marshaling this type cannot fail
	if t.State == "" {
		return record.Record{Key: key}
	}
	value, _ := json.Marshal(t)
	return record.Record{Key: key, Value: value}
}

// transition persists a new transaction state, makes it current, and then runs the callback.
func (x *txnEntry) transition(next transaction.Transaction, done func(error)) {
	x.next = &next
	x.persist([]record.Record{producerRecord(x.id, next)}, func(err error) {
		x.next = nil
		if err == nil {
			x.enterState(next)
		}
		done(err)
	})
}

// enterState switches to a transaction state that has been persisted. Depending on that state, it sends the markers or
// sets the expiry timer.
func (x *txnEntry) enterState(t transaction.Transaction) {
	if t.Producer != x.current.Producer {
		x.connection = 0
	}
	x.current = t
	x.sh.s.timers.Stop(x.timer)
	x.timer = nil
	switch {
	case t.State == "":
		delete(x.sh.producers, x.id)
	case t.Ending():
		x.sendMarkers()
	default:
		later := x.waiters
		x.waiters = nil
		for _, op := range later {
			x.enqueue(*op)
		}
		at := t.Deadline()
		if at.IsZero() {
			at = t.Changed.Add(transactionalIDExpiry)
		}
		x.timer = x.sh.s.timers.Set(at, func() {
			x.sh.loop.Do(func() { x.enqueue(queuedOp{run: x.expire, fail: func(error) {}}) })
		})
	}
}

// expire aborts a transaction that has timed out, or removes an unused transactional ID.
func (x *txnEntry) expire() {
	now := x.sh.s.now()
	next := x.current.Expire(now)
	if x.current.State != transaction.Ongoing && !now.Before(x.current.Changed.Add(transactionalIDExpiry)) {
		next = transaction.Transaction{}
	}
	if x.current.Changes(next) {
		x.transition(next, func(error) {})
	}
}

func (x *txnEntry) close(err error) {
	x.sh.s.timers.Stop(x.timer)
	x.failAll(err)
	for _, op := range x.waiters {
		op.fail(err)
	}
	x.waiters = nil
}

// How long a request waits for a transaction's commit or abort markers to be written.
const (
	// markerWait is for a request of the next transaction. Waiting on the broker is faster than making the client back off
	// and retry.
	markerWait = 500 * time.Millisecond
	// finishWait is for the request that ends the transaction. It is longer because that request succeeds either way, and
	// its caller expects to read the records next.
	finishWait = 2 * time.Second
)

// afterCompletion runs op when the current transaction has completed, or after the timeout.
func (x *txnEntry) afterCompletion(timeout time.Duration, op queuedOp) {
	x.waiters = append(x.waiters, &op)
	waiting := &op
	x.sh.s.after(timeout, func() {
		x.sh.loop.Do(func() {
			if i := slices.Index(x.waiters, waiting); i >= 0 {
				x.waiters = slices.Delete(x.waiters, i, i+1)
				x.enqueue(op)
			}
		})
	})
}

func checkTransactionalID(id string) error {
	if err := CheckGroup(id); err != nil {
		return fault.BadRequest("invalid transactional ID (the rules for group names apply): %v", err)
	}
	return nil
}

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

// FindTransaction returns the broker that coordinates a transactional ID.
//
// Errors: BadRequest, NotCoordinator, Unavailable.
func (s *Coordinator) FindTransaction(id string, done func(BrokerID, error)) {
	s.shards.findCoordinator(id, checkTransactionalID, done)
}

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
// again. c is a Coordinator or embeds one. Forget is not a method, to keep it out of the public API.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func Forget(c interface{ forget(string, func(error)) }, id string, done func(error)) {
	c.forget(id, done)
}

func (s *Coordinator) forget(id string, done func(error)) {
	s.updateTransaction(id, func(t transaction.Transaction) (transaction.Transaction, error) {
		if t.State == transaction.Ongoing || t.Ending() {
			return t.Expire(t.Deadline()), transaction.ErrBusy
		}
		return transaction.Transaction{}, nil
	}, func(_ transaction.Transaction, err error) { done(err) })
}

// ErrNoTransactional is returned for an unknown or expired transactional ID.
var ErrNoTransactional = fault.New(failure.BadRequest, fault.TransactionalIDNotFound, "service: there is no producer with that transactional id")

// DescribeTransaction returns the current or most recent transaction of a transactional ID.
//
// Errors: ErrNoTransactional, NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DescribeTransaction(id string, done func(transaction.Transaction, error)) {
	s.lookupTransaction(id, func(_ *shard, t transaction.Transaction, err error) {
		if err == nil && t.State == "" {
			err = ErrNoTransactional
		}
		done(t, s.host.Fail(err))
	})
}

// lookupTransaction calls done with the shard and the durable state of a transactional ID.
func (s *Coordinator) lookupTransaction(
	id string, done func(*shard, transaction.Transaction, error),
) {
	if err := checkTransactionalID(id); err != nil {
		done(nil, transaction.Transaction{}, err)
		return
	}
	s.shards.withShard(s.groupPartition(id), func(sh *shard, err error) {
		var t transaction.Transaction
		if err == nil && sh.producers[id] != nil {
			t = sh.producers[id].current
		}
		done(sh, t, err)
	})
}

// Transactions describes the transactions of all transactional ids that this broker coordinates. It
// fails as ListGroups does.
func (s *Coordinator) Transactions(done func(map[string]transaction.Transaction, error)) {
	type entry struct {
		id      string
		current transaction.Transaction
	}
	collect(s.shards, func(sh *shard) (entries []entry) {
		for id, x := range sh.producers {
			if x.current.State != "" {
				entries = append(entries, entry{id, x.current})
			}
		}
		return entries
	}, func(entries []entry, err error) {
		all := map[string]transaction.Transaction{}
		for _, e := range entries {
			all[e.id] = e.current
		}
		done(all, err)
	})
}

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
