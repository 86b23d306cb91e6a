package simclient

import (
	"time"

	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
)

const (
	requestTimeout = 500 * time.Millisecond // request.timeout.ms
	retryBackoff   = 100 * time.Millisecond // retry.backoff.ms
)

// Producer sends records with acks=all, and retries each until it is acknowledged. It has at most one request in
// flight per partition.
type Producer struct {
	cluster      Cluster
	idempotent   bool
	id           int64 // the producer ID, or -1 until a broker has assigned one
	queues       map[service.Partition]*sendQueue
	dropNextAck  bool
	acknowledged []string
	observe      func(Event)
}

type sendQueue struct {
	values   []string // the first is being sent
	sequence int32    // the sequence number of the first value
}

// NewProducer returns a producer. If it is idempotent, its batches carry a producer ID and a sequence number.
func NewProducer(cluster Cluster, idempotent bool) *Producer {
	return &Producer{cluster: cluster, idempotent: idempotent, id: -1, queues: map[service.Partition]*sendQueue{}, observe: func(Event) {}}
}

// Observe makes the producer report its events to fn.
func (p *Producer) Observe(fn func(Event)) { p.observe = fn }

// DropNextAck makes the network lose the next acknowledgment that a broker sends to the producer.
func (p *Producer) DropNextAck() { p.dropNextAck = true }

// DropsNextAck reports whether a call of DropNextAck has yet to take effect.
func (p *Producer) DropsNextAck() bool { return p.dropNextAck }

// Acknowledged returns the acknowledged values, in the order of their acknowledgments.
func (p *Producer) Acknowledged() []string { return p.acknowledged }

// Send queues a record.
func (p *Producer) Send(to service.Partition, value string) {
	if p.queues[to] == nil {
		p.queues[to] = &sendQueue{}
	}
	q := p.queues[to]
	q.values = append(q.values, value)
	if len(q.values) == 1 {
		p.attempt(to, q)
	}
}

// attempt sends the first value of a queue once.
func (p *Producer) attempt(to service.Partition, q *sendQueue) {
	retry := func() { p.cluster.After(retryBackoff, func() { p.attempt(to, q) }) }
	leader := p.cluster.Leader(to)
	if leader == 0 {
		retry()
		return
	}
	value, sequence, done := q.values[0], q.sequence, false
	report := func(kind EventKind, offset int64, err error) {
		p.observe(Event{Kind: kind, Broker: leader, Records: []Record{{to, offset, value}}, Err: err})
	}
	finish := func(offset int64, err error) {
		if done {
			return
		}
		done = true
		if err != nil {
			report(SendFailed, 0, err)
			retry()
			return
		}
		report(Acknowledged, offset, nil)
		p.acknowledged, q.values, q.sequence = append(p.acknowledged, value), q.values[1:], sequence+1
		if len(q.values) > 0 {
			p.attempt(to, q)
		}
	}
	report(Sent, 0, nil)
	p.cluster.After(requestTimeout, func() { finish(0, ErrTimeout) })
	p.cluster.RoundTrip(leader, func() { finish(0, ErrDisconnected) }, func(s *service.Service, back func(func())) {
		respond := func(stored service.Produced, err error) {
			if err == nil && p.dropNextAck && !done {
				p.dropNextAck = false
				report(AckDropped, stored.BaseOffset, nil)
				return
			}
			back(func() { finish(stored.BaseOffset, err) })
		}
		request, err := p.encode(s, to, value, sequence)
		if err != nil {
			respond(service.Produced{}, err)
			return
		}
		s.Produce(request, respond)
	})
}

// encode builds a produce request. An idempotent producer gets its ID from the first broker that it reaches.
func (p *Producer) encode(s *service.Service, to service.Partition, value string, sequence int32) (request service.Produce, err error) {
	request = service.Produce{Topic: to.Topic, Partition: to.ID, Acks: new(replica.Quorum)}
	if p.idempotent && p.id < 0 {
		id, err := s.NewProducerID()
		if err != nil {
			return request, err
		}
		p.id = id
	}
	if p.idempotent {
		request.Producer = &record.Producer{ID: p.id, BaseSequence: sequence}
	}
	request.Batch, err = s.Encode(request, []record.Record{{Value: []byte(value)}})
	return request, err
}
