package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// swarmProducer is a plain, idempotent or transactional producer in a swarm test.
type swarmProducer struct {
	topic     *metadata.Topic // the topic that this producer was initialized for; nil while it has no producer ID
	id        transaction.Producer
	sequences map[*logModel]int32
	begun     int64 // the number of transactions begun
	implicit  bool  // skip AddPartitionsToTxn and AddOffsetsToTxn, as Kafka clients do since KIP-890
}

func (p *swarmProducer) setID(c *swarmClient, id transaction.Producer) {
	if id != p.id {
		p.topic, p.id, p.sequences = c.topic, id, map[*logModel]int32{}
	}
}

func (p *swarmProducer) producePlain(c *swarmClient) {
	forEach(c.pickLogs(1), func(log *logModel, next func()) { p.produce(c, log, nil, next) }, c.scheduleRound)
}

func (p *swarmProducer) produceIdempotent(c *swarmClient) {
	if !sameTopic(p.topic, c.topic) {
		p.setID(c, transaction.Producer{ID: c.rng.Int64()})
	}
	p.producePlain(c)
}

// produceTransaction runs a transaction that writes to two partitions and commits a consumer offset. It ends with a
// commit, an abort or a producer restart.
func (p *swarmProducer) produceTransaction(c *swarmClient) {
	if !sameTopic(p.topic, c.topic) {
		call(c, request[transaction.Producer]{name: "InitProducerId", to: c.coordinator, send: func(b *service.Service, reply func(transaction.Producer, error)) {
			b.Coordinator().BeginProducer(c.name, transaction.Nobody, 2*recoveryLimit, reply)
		}}, func(id transaction.Producer) {
			p.setID(c, id)
			p.produceTransaction(c)
		})
		return
	}
	p.begun++
	id, txn, logs := p.id, &txnModel{}, c.pickLogs(2)
	var partitions []topic.Partition
	for _, log := range logs {
		partitions = append(partitions, log.partition)
	}
	commit := newOffsetCommit(c, p.begun)
	forEach([]func(next func()){
		func(next func()) { c.swarm.checkCommit(c, next) },
		func(next func()) {
			if p.implicit {
				next()
				return
			}
			callVoid(c, "AddPartitionsToTxn", c.coordinator, true, func(b *service.Service, reply func(error)) {
				b.Coordinator().AddToTransaction(c.name, id, partitions, []string{c.name}, reply)
			}, next)
		},
		func(next func()) {
			forEach(logs, func(log *logModel, next func()) { p.produce(c, log, txn, next) }, next)
		},
		func(next func()) {
			callVoid(c, "TxnOffsetCommit", c.coordinator, true, func(b *service.Service, reply func(error)) {
				p.commitOffset(b, c.name, id, commit, reply)
			}, next)
		},
		func(next func()) { c.swarm.w.runAfter(between(c.rng, 0, time.Second>>c.rng.IntN(4)), next) },
	}, func(step func(func()), next func()) { step(next) }, func() { p.endTransaction(c, txn, commit) })
}

func (p *swarmProducer) commitOffset(b *service.Service, name string, id transaction.Producer, commit offsetCommit, reply func(error)) {
	store := func(err error) {
		if err != nil {
			reply(err)
			return
		}
		b.Coordinator().CommitInTransaction(name, name, id, group.ClassicRequest{Generation: -1}, commit.offsets(), reply)
	}
	if p.implicit {
		b.Coordinator().EnlistGroup(name, id, name, store)
	} else {
		store(nil)
	}
}

func (p *swarmProducer) endTransaction(c *swarmClient, txn *txnModel, commit offsetCommit) {
	if !c.lastRound && c.rng.IntN(10) == 0 {
		p.topic = nil // simulate a producer restart: the next InitProducerId aborts the open transaction
		c.scheduleRound()
		return
	}
	id := p.id
	txn.commit = c.lastRound || c.rng.IntN(3) > 0
	call(c, request[transaction.Producer]{"EndTxn", c.coordinator, func(b *service.Service, reply func(transaction.Producer, error)) {
		b.Coordinator().EndTransactionAndBump(c.name, id, txn.commit, reply)
	}, true}, func(next transaction.Producer) {
		c.swarm.w.tracef("%s ends transaction %d, commit=%t", c.name, p.begun, txn.commit)
		c.swarm.exercised[transactions] = true
		if txn.commit {
			c.swarm.commits[c.name] = commit
		}
		p.setID(c, next)
		c.scheduleRound()
	})
}

// newWrites adds a batch of one to three records to the model.
func (c *swarmClient) newWrites(log *logModel, txn *txnModel, idempotent bool) []*keyedWrite {
	s, writes := c.swarm, make([]*keyedWrite, 1+c.rng.IntN(3))
	for i := range writes {
		// Skew the choice of keys, so that some are overwritten often and others rarely.
		writes[i] = &keyedWrite{
			id: len(s.writes), log: log, key: fmt.Sprint("k", c.rng.IntN(2<<c.rng.IntN(5))), tombstone: c.rng.IntN(5) == 0,
			created: s.w.now, txn: txn, idempotent: idempotent, offset: -1,
		}
		s.writes, log.writes = append(s.writes, writes[i]), append(log.writes, writes[i])
	}
	return writes
}

func (c *swarmClient) acknowledge(writes []*keyedWrite, offset int64) {
	c.swarm.w.tracef("%s: %v acknowledged at %d of %s", c.name, writes, offset, writes[0].log.partition)
	for i, x := range writes {
		c.swarm.acknowledge(x, offset+int64(i))
	}
}

// produce writes a batch.
func (p *swarmProducer) produce(c *swarmClient, log *logModel, txn *txnModel, then func()) {
	s, used, id := c.swarm, c.topic, p.id
	c.log = log
	encoding := record.Encoding{Timestamp: s.w.now, Transactional: txn != nil}
	writes := c.newWrites(log, txn, p.topic != nil)
	if p.topic != nil {
		encoding.Producer = &record.Producer{ID: p.id.ID, Epoch: p.id.Epoch, BaseSequence: p.sequences[log]}
		p.sequences[log] += int32(len(writes))
	}
	send := func(b *service.Service, reply func(service.Produced, error)) {
		q := service.Produce{Topic: swarmTopic, Partition: log.partition.ID, Batch: encodeWrites(writes, encoding)}
		store := func(err error) {
			switch {
			case err != nil:
				reply(service.Produced{}, err)
			// Do not deliver a delayed retry if the topic, or the batch stored by the first attempt, may have been deleted
			// since. The broker would not recognize the retry as a duplicate.
			case !hasTopic(b, used) || writes[0].offset >= 0 && s.mayBeDeleted(writes[0]):
				reply(service.Produced{}, errTimeout)
			default:
				s.sendRejectedBatch(c, b, log, func() { b.Produce(q, reply) })
			}
		}
		switch header, _ := q.Batch.Producer(); {
		case txn == nil:
			store(nil)
		case p.implicit:
			b.Coordinator().EnlistPartition(c.name, id, log.partition, slices.Values([]topic.Partition{}), store)
		default:
			b.Coordinator().JoinTransaction(c.name, header, log.partition, store)
		}
	}
	call(c, request[service.Produced]{"Produce", c.leaderOf(log.partition), send, p.topic != nil}, func(at service.Produced) {
		c.acknowledge(writes, at.BaseOffset)
		then()
	})
}

// sendRejectedBatch occasionally sends a transactional batch without starting a transaction. The broker must reject it
// without affecting other producers.
func (s *swarm) sendRejectedBatch(c *swarmClient, b *service.Service, log *logModel, then func()) {
	if !s.w.cfg.has(rejectedBatches) || c.rng.IntN(10) > 0 {
		then()
		return
	}
	batch := encodeWrites([]*keyedWrite{{id: -1, key: "k0"}}, record.Encoding{Timestamp: s.w.now, Transactional: true, Producer: &record.Producer{ID: 1}})
	b.Produce(service.Produce{Topic: swarmTopic, Partition: log.partition.ID, Batch: batch}, func(_ service.Produced, err error) {
		if err == nil {
			s.w.checks.violation("invalid batch accepted: broker %d stored a batch of an unknown transaction in %s", b.ID(), log.partition)
		} else if !isRetriable(err) {
			s.exercised[rejectedBatches] = true
		}
		then()
	})
}

func encodeWrites(writes []*keyedWrite, encoding record.Encoding) *commitlog.Batch {
	var records []record.Record
	for _, x := range writes {
		records = append(records, x.record())
	}
	frames, encodeErr := record.V2.AppendFrames(nil, records, encoding)
	batch, err := commitlog.ParseBatch(record.V2, frames, commitlog.Limits{})
	if err := errors.Join(encodeErr, err); err != nil {
		panic(err) // encoding a few small records cannot fail
	}
	return batch
}

// offsetCommit is an offset commit for partition 0. Each client uses its own name as the group ID.
type offsetCommit struct {
	topic  *metadata.Topic
	offset coordinator.OffsetAndMetadata
}

// newOffsetCommit returns an offset commit whose leader epoch is unknown. The epoch is sent as -1 or 0 at random,
// because real clients use both values for "unknown".
func newOffsetCommit(c *swarmClient, offset int64) offsetCommit {
	return offsetCommit{c.topic, coordinator.OffsetAndMetadata{Offset: offset, Note: coordinator.OffsetMetadata{LeaderEpoch: -c.rng.Int32N(2)}}}
}

func (o offsetCommit) offsets() map[topic.Partition]coordinator.OffsetAndMetadata {
	return map[topic.Partition]coordinator.OffsetAndMetadata{{Topic: swarmTopic}: o.offset}
}

// swarmConsumer is the consumer in a swarm test. It reads committed records and commits offsets while faults are
// injected.
type swarmConsumer struct{ rounds int64 }

func (r *swarmConsumer) consume(c *swarmClient) {
	forEach(c.pickLogs(2), func(log *logModel, next func()) { r.fetch(c, log, next) }, func() {
		r.rounds++
		if r.rounds%4 > 0 && !c.lastRound {
			c.scheduleRound()
			return
		}
		commit := newOffsetCommit(c, r.rounds)
		c.swarm.checkCommit(c, func() {
			callVoid(c, "OffsetCommit", c.coordinator, false, func(b *service.Service, reply func(error)) {
				b.Coordinator().CommitClassic(c.name, group.ClassicRequest{Generation: -1}, commit.offsets(), reply)
			}, func() {
				c.swarm.commits[c.name] = commit
				c.scheduleRound()
			})
		})
	})
}

func (r *swarmConsumer) fetch(c *swarmClient, log *logModel, then func()) {
	c.log = log
	from := log.consumed
	call(c, request[service.Fetched]{name: "Fetch", to: c.leaderOf(log.partition), send: func(b *service.Service, reply func(service.Fetched, error)) {
		q := service.FetchPartition{Partition: log.partition, Offset: from, MaxBytes: 1 << 14, Committed: true, LeaderEpoch: log.leaderEpoch}
		b.Fetch(service.Fetch{Partitions: []service.FetchPartition{q}}, func(all []service.Fetched) {
			f := all[0]
			if f.Err != nil && (from < f.PartitionState.LogStartOffset || log.lossAllowed && from > 0) {
				f = service.Fetched{Format: record.V2, Next: f.PartitionState.LogStartOffset}
			}
			reply(f, f.Err)
		})
	}}, func(f service.Fetched) {
		c.swarm.checkFetched("the leader", log, f, from)
		log.consumed, log.leaderEpoch = f.Next, max(log.leaderEpoch, f.PartitionState.LeaderEpoch)
		then()
	})
}
