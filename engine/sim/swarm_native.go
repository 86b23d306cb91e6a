package sim

import (
	"errors"

	"logbook/engine/failure"
	sequences "logbook/engine/internal/clients/idempotence"
	"logbook/engine/record"
	"logbook/engine/service"
)

// nativeProducer writes with the sequence numbers of Logbook's own clients. Like them, it does not notice that a topic
// was recreated, and it sometimes gives up on a batch whose outcome is unknown.
type nativeProducer struct {
	partitions map[int]*sequences.Sequence
	unfinished *sequences.Sequence // the sequence of the batch in flight
}

// nativeReply is a reply that ends the client's retries.
type nativeReply struct {
	offset int64
	err    error
}

func (p *nativeProducer) produce(c *swarmClient) {
	if p.partitions == nil {
		p.partitions = map[int]*sequences.Sequence{}
	}
	if p.unfinished != nil { // the topic was deleted during the last write
		p.unfinished.Finish(0, errTimeout)
		p.unfinished = nil
	}
	forEach(c.pickLogs(1), func(log *logModel, next func()) {
		id := log.partition.ID
		if p.partitions[id] == nil {
			p.partitions[id] = sequences.New(c.rng.Int64)
		}
		p.send(c, p.partitions[id], c.newWrites(log, nil, true), next)
	}, c.scheduleRound)
}

func (p *nativeProducer) send(c *swarmClient, sequence *sequences.Sequence, writes []*keyedWrite, then func()) {
	s, log, producer := c.swarm, writes[0].log, sequence.Producer()
	p.unfinished = sequence
	var records []record.Record
	for _, x := range writes {
		x.idempotent = producer != nil
		records = append(records, x.record())
	}
	impatient := !c.lastRound && c.rng.IntN(4) == 0
	send := func(b *service.Service, reply func(nativeReply, error)) {
		if writes[0].offset >= 0 && s.mayBeDeleted(writes[0]) { // see swarmProducer.produce
			reply(nativeReply{}, errTimeout)
			return
		}
		q := service.Produce{Topic: swarmTopic, Partition: log.partition.ID, Producer: producer}
		var err error
		if q.Batch, err = b.Encode(q, records); err != nil {
			reply(nativeReply{}, err)
			return
		}
		b.Produce(q, func(at service.Produced, err error) {
			if e, ok := errors.AsType[*failure.Error](err); ok && e.Retriable() && !impatient {
				reply(nativeReply{}, err)
				return
			}
			reply(nativeReply{at.BaseOffset, err}, nil)
		})
	}
	call(c, request[nativeReply]{"Produce", c.leaderOf(log.partition), send, producer != nil}, func(r nativeReply) {
		p.unfinished = nil
		switch resend := sequence.Finish(len(writes), r.err); {
		case resend:
			p.send(c, sequence, writes, then)
			return
		case r.err == nil:
			c.acknowledge(writes, r.offset)
		case !isRetriable(r.err):
			s.w.checks.violation("fatal error in Produce: %s: %v", c.name, r.err)
		}
		then()
	})
}
