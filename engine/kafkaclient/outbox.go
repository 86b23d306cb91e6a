package kafkaclient

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/stream"
)

const (
	maxRequestsInFlight = 5                // to one broker
	maxRequestBytes     = 8 << 20          // unless one batch is larger
	produceTimeout      = 10 * time.Second // for the leader to wait for its followers
)

// route holds what the batches of one Produce request must have in common.
type route struct {
	broker     int32
	acksLeader bool
}

// outbox holds the queues that wait for a request. They share it, because a request costs more than
// a small batch, and because Apache Kafka serves a connection's requests one at a time.
type outbox struct {
	ready     []*appendQueue
	senders   int  // goroutines, each with at most one request in flight
	gathering bool // a sender is about to take the ready queues
}

// post adds a queue to its leader's outbox. w.mu must be held.
func (w *producer) post(q *appendQueue, l leader) {
	via := route{broker: l.broker, acksLeader: q.next().acksLeader}
	o := w.outboxes[via]
	if o == nil {
		o = new(outbox)
		w.outboxes[via] = o
	}
	o.ready = append(o.ready, q)
	w.startSender(via, o)
}

func (w *producer) startSender(via route, o *outbox) {
	if len(o.ready) > 0 && !o.gathering && o.senders < maxRequestsInFlight {
		o.senders++
		o.gathering = true
		go w.sendOutbox(via, o)
	}
}

// sendOutbox sends requests until the outbox is empty, or another sender is about to empty it.
func (w *producer) sendOutbox(via route, o *outbox) {
	for {
		if w.callers.Load() > 1 {
			runtime.Gosched() // those that a response has just woken can join this request
		}
		attempts := w.gather(via, o)
		err := w.send(via, attempts)
		if !w.finishRequest(o, attempts, err) {
			return
		}
	}
}

// attempt is a batch in a request.
type attempt struct {
	queue  *appendQueue
	batch  *batch
	offset int64
	err    error
}

// gather takes the batches for one request.
func (w *producer) gather(via route, o *outbox) map[stream.Partition]*attempt {
	w.mu.Lock()
	defer w.mu.Unlock()

	ready := o.ready
	o.ready = nil
	attempts := make(map[stream.Partition]*attempt, len(ready))
	bytes := 0
	for _, q := range ready {
		if !q.dropAbandoned() || q.next().acksLeader != via.acksLeader { // a caller has given up
			w.dispatch(q)
			continue
		}

		b := q.current()
		if len(attempts) > 0 && bytes+b.bytes() > maxRequestBytes {
			o.ready = append(o.ready, q)
			continue
		}
		if b.search == nil && b.isOld() {
			b.search = w.t.newBatchSearch(q.partition, b.producer)
		}
		bytes += b.bytes()
		attempts[q.partition] = &attempt{queue: q, batch: b}
	}

	o.gathering = false
	w.startSender(via, o)
	return attempts
}

// finishRequest hands out the results of a request. It reports whether the sender must go on.
func (w *producer) finishRequest(o *outbox, attempts map[stream.Partition]*attempt, err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if err != nil { // the broker may hang, so do not let the other queues wait for it in turn
		ready := o.ready
		o.ready = nil
		for _, q := range ready {
			w.t.invalidateLeader(q.partition)
			w.dispatch(q)
		}
	}

	another := o.gathering
	o.gathering = true
	for _, a := range attempts {
		if err != nil {
			a.err = convertError(err)
		}
		if errors.Is(a.err, kerr.UnknownTopicOrPartition) {
			a.err = kerr.UnknownTopicOrPartition // the leader may lag, so let the metadata decide
		} else if !isFinal(a.err) {
			a.batch.maybeStored = true
		}
		if a.err == nil && a.batch.maybeStored && a.batch.search != nil {
			go w.confirmRetry(a.queue, a.batch.search, a.offset)
			continue
		}
		w.handleResult(a.queue, a.offset, a.err)
	}

	if !another && len(o.ready) > 0 {
		return true
	}
	o.gathering = another
	o.senders--
	return false
}

// send makes one Produce request. Unless it fails as a whole, it sets the result of each attempt.
func (w *producer) send(via route, attempts map[stream.Partition]*attempt) error {
	q := kmsg.NewPtrProduceRequest()
	q.TimeoutMillis = int32(produceTimeout.Milliseconds())
	topics := map[string][]kmsg.ProduceRequestTopicPartition{}
	for p, a := range attempts {
		if a.err = a.batch.encode(); a.err != nil {
			continue
		}
		a.err = errNoResult
		qp := kmsg.ProduceRequestTopicPartition{Partition: int32(p.ID), Records: a.batch.encoded}
		topics[p.Topic] = append(topics[p.Topic], qp)
	}
	for name, partitions := range topics {
		q.Topics = append(q.Topics, kmsg.ProduceRequestTopic{Topic: name, Partitions: partitions})
	}
	if len(q.Topics) == 0 {
		return nil
	}

	c, err := w.t.produceClient(via.acksLeader)
	if err != nil {
		return err
	}
	// No caller's context may end the request, because franz-go would close the connection.
	r, err := q.RequestWith(context.Background(), c.Broker(int(via.broker)))
	if err != nil {
		c.ForceMetadataRefresh() // the broker may have a new address
		return err
	}

	for _, rt := range r.Topics {
		for _, rp := range rt.Partitions {
			a := attempts[stream.Partition{Topic: rt.Topic, ID: int(rp.Partition)}]
			if a == nil {
				continue
			}
			a.offset = rp.BaseOffset
			a.err = convertProduceError(kerr.ErrorForCode(rp.ErrorCode))
			if rp.ErrorMessage != nil && isFinal(a.err) {
				a.err = withDetail(a.err, *rp.ErrorMessage)
			}
		}
	}
	return nil
}

var errNoResult = errors.New("the broker's response lacks the partition")

// produceClient returns the client for appends. Each value of acks needs its own, because franz-go
// overwrites that of a request. Requests name their topics, which later versions do not.
func (t *transport) produceClient(acksLeader bool) (*kgo.Client, error) {
	c := &t.acksAll
	if acksLeader {
		c = &t.acksLeader
	}
	t.mu.Lock()
	existing := *c
	t.mu.Unlock()
	if existing != nil {
		return existing, nil
	}

	// The bootstrap brokers may have stopped since the client connected.
	seeds := slices.Concat(t.leaders.brokers(), t.opt.Brokers)
	opts := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.MaxVersions(kversion.V3_7_0())}
	if acksLeader {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	return t.lazyClient(c, opts...)
}
