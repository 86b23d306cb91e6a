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
	brokers := s.unfencedBrokers()
	gather(len(brokers), func(i int, answer func(TransactionChecked)) {
		if brokers[i] == s.cfg.ID {
			s.findProducer(producer, answer)
			return
		}
		request := func(id uint64) Message {
			return TransactionCheck{ID: id, Producer: Producer{ID: producer}, Identify: true}
		}
		s.host.Call(0, brokers[i], request, func(m Message, _ error) {
			r, _ := m.(TransactionChecked)
			answer(r)
		})
	}, done)
}

// findProducer looks for a producer's unfinished transaction among those that this broker coordinates.
func (s *Coordinator) findProducer(producer int64, done func(TransactionChecked)) {
	led := s.shards.ledPartitions()
	gather(len(led), func(i int, answer func(TransactionChecked)) {
		s.shards.withShard(led[i], func(sh *shard, err error) {
			if err != nil {
				answer(TransactionChecked{})
				return
			}
			for id, x := range sh.producers {
				if t := x.current; t.Producer.ID == producer && (t.State == transaction.Ongoing || t.Ending()) {
					answer(TransactionChecked{Transactional: id, Began: t.Began})
					return
				}
			}
			answer(TransactionChecked{})
		})
	}, done)
}

// gather runs n lookups, and passes done a response that names a transaction, if there is one.
func gather(n int, lookup func(i int, answer func(TransactionChecked)), done func(TransactionChecked)) {
	answers := make([]TransactionChecked, n+1)
	latch := schedule.NewLatch(n + 1)
	finish := func() {
		done(slices.MaxFunc(answers, func(a, b TransactionChecked) int { return cmp.Compare(a.Transactional, b.Transactional) }))
	}
	for i := range n {
		lookup(i, func(r TransactionChecked) {
			answers[i] = r
			latch.CountDown(finish)
		})
	}
	latch.CountDown(finish)
}
