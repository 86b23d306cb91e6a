package coordinator

import (
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// opQueue runs the requests of one group or transactional ID in order. It pauses while a request waits for its log
// write to be replicated.
type opQueue struct {
	sh       *shard
	queue    []queuedOp
	busy     bool   // the queue is paused
	onStored func() // if set, it runs after each write and the operations that waited for it
}

// queuedOp is a coordinator operation that is waiting for its turn to run.
type queuedOp struct {
	run    func()
	fail   func(error)
	commit *classicCommit // set for offset commits, which can be batched
}

// enqueue runs op after all earlier operations are durable.
func (q *opQueue) enqueue(op queuedOp) {
	q.queue = append(q.queue, op)
	q.runQueued()
}

func (q *opQueue) runQueued() {
	for len(q.queue) > 0 && !q.busy && q.sh.closeErr == nil {
		op := q.queue[0]
		q.queue[0] = queuedOp{} // let the closure be garbage collected
		q.queue = q.queue[1:]
		op.run()
	}
}

// persist appends records to __groups, pauses the queue until they are replicated, and calls done. A failed write
// closes the shard, because its in-memory state may be ahead of the log.
func (q *opQueue) persist(records []record.Record, done func(error)) {
	q.busy = true
	q.sh.append(records, func(_ int64, err error) {
		q.busy = false
		switch {
		case q.sh.closeErr != nil:
			done(q.sh.closeErr)
		case err != nil:
			if q.sh.isLeader() {
				q.sh.s.logger.Error("cannot persist coordinator state; clients must retry", "partition", q.sh.p, "error", err)
			}
			err = fault.Unavailable("cannot persist coordinator state: %w", err)
			done(err)
			q.sh.close(err)
		default:
			done(nil)
			q.sh.compact()
			q.runQueued()
			if q.onStored != nil {
				q.onStored()
			}
		}
	})
}

// failAll fails every queued operation.
func (q *opQueue) failAll(err error) {
	queue := q.queue
	q.queue = nil
	for _, op := range queue {
		op.fail(err)
	}
}
