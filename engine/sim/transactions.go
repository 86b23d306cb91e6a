package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// Each transaction writes one value to every partition of a topic and commits an offset. A read_committed consumer
// must see the value in all partitions if the transaction committed, and in none if it aborted. The committed offset
// must be that of the last committed transaction.

var payments = controller.TopicSpec{Name: "payments", Partitions: 2}

const (
	txnProducers       = 2 // the number of transactional producers; each commits offsets for a different partition
	txnProducerTimeout = 3 * time.Second
	settling           = 12 * time.Second // no transaction or topic recreation starts this close to the end of the run
)

// txnProducer is a transactional producer. It restarts after a fatal error, and leaves its open transaction to the
// coordinator.
type txnProducer struct {
	w        *world
	checker  *txnChecker
	n        int
	producer transaction.Producer
	sequence map[int]int32
	began    int // the number of transactions begun
}

// txnChecker verifies that transactions are atomic. Each transaction writes a unique record value, which identifies
// it.
type txnChecker struct {
	w        *world
	outcomes map[string]string // "committed", "aborted" or "unknown", keyed by the value that the transaction wrote
	last     map[int]int       // for each producer, the number of its last transaction with an acknowledged commit
	read     []map[string]int  // for each partition, how many times the consumer has read each value
	next     []int64
	busy     []bool
}

func newTxnChecker(w *world) *txnChecker {
	l := &txnChecker{w: w, outcomes: map[string]string{}, last: map[int]int{}, next: make([]int64, payments.Partitions), busy: make([]bool, payments.Partitions)}
	for range payments.Partitions {
		l.read = append(l.read, map[string]int{})
	}
	w.runEvery(150*time.Millisecond, l.poll)
	for n := 1; n <= txnProducers; n++ {
		p := &txnProducer{w: w, checker: l, n: n}
		w.runAfter(time.Duration(n)*100*time.Millisecond, p.start)
	}
	return l
}

func (p *txnProducer) id() string { return fmt.Sprint("payer ", p.n) }

// start initializes the producer and runs transactions until an error forces a restart.
func (p *txnProducer) start() {
	if p.w.isNearEnd() {
		return
	}
	p.retry(p.coordinator(p.id()), func(s *service.Service, reply func(error, ...func())) {
		s.Coordinator().BeginProducer(p.id(), transaction.Nobody, txnProducerTimeout, func(who transaction.Producer, err error) {
			reply(err, func() { p.producer, p.sequence = who, map[int]int32{} })
		})
	}, func(err error) {
		if err != nil {
			p.w.runAfter(100*time.Millisecond, p.start)
			return
		}
		p.resume()
	})
}

// resume fetches the offset that the producer last committed, waiting for any open transaction to end. It checks that
// offset and starts the next transaction.
func (p *txnProducer) resume() {
	at, undecided := int64(-1), false
	own := topic.Partition{Topic: payments.Name, ID: p.n - 1}
	p.retry(p.coordinator("payers"), func(s *service.Service, reply func(error, ...func())) {
		s.Coordinator().CommittedWithPending("payers", func(offsets map[topic.Partition]coordinator.OffsetAndMetadata, unsure map[topic.Partition]bool, err error) {
			reply(err, func() {
				undecided = unsure[own]
				if o, ok := offsets[own]; ok {
					at = o.Offset
				}
			})
		})
	}, func(err error) {
		switch {
		case err != nil:
			p.w.runAfter(100*time.Millisecond, p.start)
		case undecided:
			p.w.runAfter(100*time.Millisecond, p.resume)
		default:
			p.checker.checkResume(p, at)
			p.runTransaction()
		}
	})
}

// runTransaction runs one transaction, and schedules the next.
func (p *txnProducer) runTransaction() {
	if p.w.isNearEnd() {
		return
	}
	p.began++
	value := fmt.Sprintf("p%d.%d", p.n, p.began)
	number, who := int64(p.began), p.producer
	commit := p.w.random(forClient+uint64(30+p.n)).IntN(3) > 0
	var ps []topic.Partition
	for i := range payments.Partitions {
		ps = append(ps, topic.Partition{Topic: payments.Name, ID: i})
	}
	fail := func(err error) {
		p.w.tracef("%s gives up %s: %v", p.id(), value, err)
		p.w.runAfter(100*time.Millisecond, p.start)
	}
	end := func() {
		p.checker.outcomes[value] = "unknown"
		p.retry(p.coordinator(p.id()), func(s *service.Service, reply func(error, ...func())) {
			s.Coordinator().EndTransaction(p.id(), who, commit, errorOnly(reply))
		}, func(err error) {
			if err != nil {
				fail(err)
				return
			}
			p.checker.recordEnd(p, value, commit)
			p.w.runAfter(between(p.w.random(forClient+uint64(30+p.n)), 10*time.Millisecond, 500*time.Millisecond), p.runTransaction)
		})
	}
	offset := func() {
		p.retry(p.coordinator("payers"), func(s *service.Service, reply func(error, ...func())) {
			at := map[topic.Partition]coordinator.OffsetAndMetadata{ps[p.n-1]: {Offset: number, Note: coordinator.OffsetMetadata{LeaderEpoch: -1}}}
			s.Coordinator().CommitInTransaction("payers", p.id(), who, group.ClassicRequest{Generation: -1}, at, errorOnly(reply))
		}, func(err error) {
			if err != nil {
				fail(err)
				return
			}
			end()
		})
	}
	left := len(ps)
	// Expect the transaction to be aborted unless the producer gets as far as sending EndTxn.
	p.checker.outcomes[value] = "aborted"
	p.retry(p.coordinator(p.id()), func(s *service.Service, reply func(error, ...func())) {
		s.Coordinator().AddToTransaction(p.id(), who, ps, []string{"payers"}, errorOnly(reply))
	}, func(err error) {
		if err != nil {
			fail(err)
			return
		}
		failed := false
		for _, at := range ps {
			p.write(at, value, func(err error) {
				left--
				switch {
				case failed:
				case err != nil:
					failed = true
					fail(err)
				case left == 0:
					offset()
				}
			})
		}
	})
}

// write produces a value idempotently.
func (p *txnProducer) write(at topic.Partition, value string, then func(error)) {
	who, sequence := p.producer, p.sequence[at.ID]
	p.sequence[at.ID]++
	p.retry(func() *broker { return p.w.findLeader(30+p.n, at) }, func(s *service.Service, reply func(error, ...func())) {
		frames, err := record.V2.AppendFrames(nil, []record.Record{{Value: []byte(value)}}, record.Encoding{
			Timestamp: p.w.now, Transactional: true, Producer: &record.Producer{ID: who.ID, Epoch: who.Epoch, BaseSequence: sequence},
		})
		if err != nil {
			panic(err) // encoding one small record cannot fail
		}
		batch, err := commitlog.ParseBatch(record.V2, frames, commitlog.Limits{})
		if err != nil {
			panic(err)
		}
		b, _ := batch.Producer()
		s.Coordinator().JoinTransaction(p.id(), b, at, func(err error) {
			if err != nil {
				reply(err)
				return
			}
			s.Produce(service.Produce{Topic: at.Topic, Partition: at.ID, Batch: batch}, func(_ service.Produced, err error) { reply(err) })
		})
	}, then)
}

// coordinator returns a function that looks up the coordinator of a group or transactional ID.
func (p *txnProducer) coordinator(name string) func() *broker {
	return func() *broker {
		b := p.w.brokers[p.w.random(forClient+uint64(30+p.n)).IntN(len(p.w.brokers))]
		if !b.up {
			return nil
		}
		found := (*broker)(nil)
		b.service.Coordinator().FindTransaction(name, func(id service.BrokerID, err error) {
			if err == nil && p.w.brokers[id-1].up {
				found = p.w.brokers[id-1]
			}
		})
		return found
	}
}

var errTimeout = errors.New("sim: request timed out")

// errorOnly wraps a response callback for use with a request that returns only an error.
func errorOnly(reply func(error, ...func())) func(error) { return func(err error) { reply(err) } }

// retry sends a request until it succeeds, fails permanently or has been tried 40 times.
//
// fn makes one attempt and calls reply(err, onSuccess...). The optional onSuccess functions run only if that attempt
// succeeded before its timeout.
func (p *txnProducer) retry(to func() *broker, fn func(s *service.Service, reply func(error, ...func())), then func(error)) {
	tries := 0
	var once func()
	once = func() {
		done := false
		finish := func(err error) {
			if done {
				return
			}
			done = true
			e, refused := errors.AsType[*failure.Error](err)
			passing := errors.Is(err, errTimeout) || refused && (e.Retriable() || e.Code == failure.NotLeader || e.Code == failure.NotCoordinator)
			tries++
			if passing && tries < 40 {
				p.w.runAfter(between(p.w.random(forClient+uint64(30+p.n)), 50*time.Millisecond, 250*time.Millisecond), once)
				return
			}
			then(err)
		}
		p.w.runAfter(2*time.Second, func() { finish(errTimeout) })
		b := to()
		if b == nil {
			finish(errTimeout)
			return
		}
		p.w.roundTrip(30+p.n, b, func() { finish(errTimeout) }, func(s *service.Service, back func(func())) {
			fn(s, func(err error, take ...func()) {
				back(func() {
					if err == nil && !done {
						for _, f := range take {
							f()
						}
					}
					finish(err)
				})
			})
		})
	}
	once()
}

// recordEnd records an acknowledged commit or abort.
func (l *txnChecker) recordEnd(p *txnProducer, value string, commit bool) {
	if !commit {
		l.outcomes[value] = "aborted"
		return
	}
	l.outcomes[value] = "committed"
	l.last[p.n] = p.began
}

// checkResume checks that a restarted producer finds the offset of its last committed transaction.
func (l *txnChecker) checkResume(p *txnProducer, at int64) {
	switch outcome := l.outcomes[fmt.Sprintf("p%d.%d", p.n, at)]; {
	case at < int64(l.last[p.n]) && l.last[p.n] > 0:
		l.w.checks.violation("offset of a transaction lost: producer %d resumes after offset %d, and %d was committed", p.n, at, l.last[p.n])
	case outcome == "aborted":
		l.w.checks.violation("offset of an aborted transaction: producer %d resumes after offset %d", p.n, at)
	}
}

// poll fetches from each partition with read_committed.
func (l *txnChecker) poll() {
	for i := range l.next {
		p := topic.Partition{Topic: payments.Name, ID: i}
		b := l.w.findLeader(40, p)
		if b == nil || l.busy[i] {
			continue
		}
		l.busy[i] = true
		done := false
		free := func() {
			if !done {
				done, l.busy[i] = true, false
			}
		}
		l.w.runAfter(2*time.Second, free)
		l.w.roundTrip(40, b, free, func(s *service.Service, back func(func())) {
			q := service.FetchPartition{Partition: p, Offset: l.next[i], MaxBytes: 1 << 16, Committed: true}
			s.Fetch(service.Fetch{Partitions: []service.FetchPartition{q}}, func(all []service.Fetched) {
				back(func() {
					if done || all[0].Err != nil {
						free()
						return
					}
					free()
					for r, err := range all[0].Records(q.Offset) {
						if err != nil {
							l.w.checks.violation("no record: %v", err)
							return
						}
						l.read[i][string(r.Value)]++
					}
					l.next[i] = all[0].Next
				})
			})
		})
	}
}

// checkFinal checks that each committed value was read exactly once from every partition, and that no aborted value
// was read.
func (l *txnChecker) checkFinal() {
	committed := 0
	for _, value := range slices.Sorted(maps.Keys(l.outcomes)) {
		outcome := l.outcomes[value]
		for i, read := range l.read {
			n := read[value]
			switch {
			case n > 1:
				l.w.checks.violation("twice: %s was read %d times in partition %d", value, n, i)
			case outcome == "committed" && n == 0:
				l.w.checks.violation("committed and lost: %s is missing in partition %d", value, i)
			case outcome == "aborted" && n > 0:
				l.w.checks.violation("aborted and read: %s is in partition %d", value, i)
			case n != l.read[0][value]:
				l.w.checks.violation("half a transaction: %s is in only some partitions", value)
			}
		}
		if outcome == "committed" {
			committed++
		}
	}
	l.w.tracef("%d of %d transactions were committed", committed, len(l.outcomes))
	if committed == 0 {
		l.w.checks.violation("stuck: no transaction was committed")
	}
}
