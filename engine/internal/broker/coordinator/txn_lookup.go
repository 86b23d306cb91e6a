package coordinator

import (
	"cmp"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/schedule"
)

// OpenTransaction identifies the transaction that holds back a partition's last stable offset.
type OpenTransaction struct {
	ProducerID int64
	// TransactionalID is empty, and Started is zero, if no reachable coordinator knows the transaction.
	TransactionalID string
	Started         time.Time
}

// OldestTransaction returns the open transaction with the lowest first offset in a partition that this broker leads,
// or nil if there is none. A log holds only producer IDs, so it asks every broker for the transactional ID.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, Unavailable, Damaged (corrupt log).
func (s *Coordinator) OldestTransaction(p Partition, done func(*OpenTransaction, error)) {
	s.host.Work(func() {
		var open []commitlog.Transaction
		err := s.host.Image().Check(p)
		if err == nil {
			open, err = s.node.OpenTransactions(p)
		}
		if err != nil || len(open) == 0 {
			done(nil, s.host.Fail(err))
			return
		}
		s.identifyProducer(open[0].ProducerID, func(r TransactionChecked) {
			done(&OpenTransaction{ProducerID: open[0].ProducerID, TransactionalID: r.Transactional, Started: r.Began}, nil)
		})
	})
}

// identifyProducer asks all reachable brokers for a producer's unfinished transaction. The response is empty if none has it.
func (s *Coordinator) identifyProducer(producer int64, done func(TransactionChecked)) {
	schedule.Gather(s.unfencedBrokers(), func(broker BrokerID, answer func(TransactionChecked, error)) {
		if broker == s.cfg.ID {
			s.findProducer(producer, func(r TransactionChecked) { answer(r, nil) })
			return
		}
		request := func(id uint64) Message {
			return TransactionCheck{ID: id, Producer: Producer{ID: producer}, Identify: true}
		}
		s.host.Call(0, broker, request, func(m Message, err error) {
			r, _ := m.(TransactionChecked)
			answer(r, err)
		})
	}, func(answers []TransactionChecked, _ []error) { done(namedAnswer(answers)) })
}

// findProducer looks for a producer's unfinished transaction among those that this broker coordinates.
func (s *Coordinator) findProducer(producer int64, done func(TransactionChecked)) {
	schedule.Gather(s.shards.ledPartitions(), func(p Partition, answer func(TransactionChecked, error)) {
		s.shards.withShard(p, func(sh *shard, err error) {
			if err != nil {
				answer(TransactionChecked{}, err)
				return
			}
			for id, x := range sh.producers {
				if t := x.current; t.Producer.ID == producer && (t.State == transaction.Ongoing || t.Ending()) {
					answer(TransactionChecked{Transactional: id, Began: t.Began}, nil)
					return
				}
			}
			answer(TransactionChecked{}, nil)
		})
	}, func(answers []TransactionChecked, _ []error) { done(namedAnswer(answers)) })
}

// namedAnswer returns an answer that names a transaction, if there is one.
func namedAnswer(answers []TransactionChecked) TransactionChecked {
	return slices.MaxFunc(append(answers, TransactionChecked{}), func(a, b TransactionChecked) int {
		return cmp.Compare(a.Transactional, b.Transactional)
	})
}
