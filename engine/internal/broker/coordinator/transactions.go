package coordinator

import (
	"slices"
	"time"

	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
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
		x = &txnEntry{sh: sh, id: id}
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
