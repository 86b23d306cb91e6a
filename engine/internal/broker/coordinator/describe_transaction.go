package coordinator

import (
	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
)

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
