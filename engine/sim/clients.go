package sim

import (
	"errors"
	"fmt"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// clients is the workload: producers that write unique values, consumers that poll, and a consumer group.
type clients struct {
	w       *world
	next    int
	members []*member
	probe   bool // true after fault injection ends; producers then write once a second to check liveness
}

func newClients(w *world) *clients {
	c := &clients{w: w}
	for id := 1; id <= 2; id++ {
		r := &reader{w: w, id: id, next: map[topic.Partition]int64{}, epochs: map[topic.Partition]int32{}, busy: map[topic.Partition]bool{}}
		w.runEvery(150*time.Millisecond, r.read)
	}
	for n := 1; n <= memberCount; n++ {
		c.members = append(c.members, newMember(w, n))
	}
	w.runEvery(time.Second, func() {
		if c.probe {
			c.produce(4)
		}
	})
	return c
}

// findLeader returns a partition's leader according to a random broker, or nil.
func (w *world) findLeader(client int, p topic.Partition) *broker {
	b := w.brokers[w.random(forClient+uint64(client)).IntN(len(w.brokers))]
	if !b.up {
		return nil
	}
	a, ok := b.service.Image().Assignment(p)
	if !ok || a.Leader == replica.None || !w.brokers[a.Leader-1].up {
		return nil
	}
	return w.brokers[a.Leader-1]
}

// clientLatency returns a random one-way delay between a client and a broker.
func (w *world) clientLatency(client int) time.Duration {
	return between(w.random(forClient+uint64(client)), time.Millisecond, 4*time.Millisecond)
}

// roundTrip delivers a request to a broker and its response to the client. If the broker crashes before the request
// arrives, it calls onLost instead.
func (w *world) roundTrip(client int, b *broker, onLost func(), fn func(s *service.Service, back func(func()))) {
	incarnation := b.incarnation
	var come func()
	come = func() {
		switch {
		case !b.up || b.incarnation != incarnation:
			onLost()
		case b.paused:
			b.deferred = append(b.deferred, come)
		default:
			fn(b.service, func(arrive func()) {
				if b.up { // otherwise it has just hit a crash point
					w.runAfter(w.clientLatency(client), arrive)
				}
			})
		}
	}
	w.runAfter(w.clientLatency(client), come)
}

// write is a produce request in progress.
type write struct {
	value    string
	p        topic.Partition
	producer int
	call     time.Time
	done     bool
	tries    int
}

func (c *clients) produce(producer int) {
	c.next++
	x := &write{value: fmt.Sprintf("v%d", c.next), p: parts[c.next%len(parts)], producer: producer, call: c.w.now}
	c.w.checks.recordCall(x)
	c.w.recorder.event("write", 0, &x.p, "a client sends %s to %s", x.value, x.p)
	c.send(x)
	c.w.runAfter(8*time.Second, func() {
		if !x.done {
			x.done = true
			c.w.checks.recordUnknown(x)
		}
	})
}

// send sends a value to the leader. It retries only if the value was certainly not stored.
func (c *clients) send(x *write) {
	if x.done {
		return
	}
	again := func() {
		x.tries++
		if x.tries < 30 && !x.done {
			c.w.runAfter(between(c.w.random(forClient+uint64(x.producer)), 50*time.Millisecond, 250*time.Millisecond), func() { c.send(x) })
		}
	}
	b := c.w.findLeader(x.producer, x.p)
	if b == nil {
		again()
		return
	}
	c.w.roundTrip(x.producer, b, again, func(s *service.Service, back func(func())) {
		if x.done {
			return
		}
		batch, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte(x.value)}}, record.Encoding{Timestamp: c.w.now}, commitlog.Limits{})
		if err != nil {
			panic(err) // encoding one small record cannot fail
		}
		s.Produce(service.Produce{Topic: x.p.Topic, Partition: x.p.ID, Batch: batch}, func(at service.Produced, err error) {
			back(func() { c.handleResponse(x, b, at.BaseOffset, err, again) })
		})
	})
}

func (c *clients) handleResponse(x *write, b *broker, offset int64, err error, again func()) {
	switch {
	case x.done:
	case err != nil && neverStored(err):
		again()
	case err != nil:
		x.done = true
		c.w.checks.recordUnknown(x)
		c.w.recorder.event("doubt", b.id, &x.p, "the producer of %s receives: %v", x.value, err)
	default:
		x.done = true
		c.w.tracef("%s is acknowledged at %d of %s by %d", x.value, offset, x.p, b.id)
		c.w.draw.acknowledged(b.id, x.value, x.p, offset)
		c.w.recorder.event("acknowledged", b.id, &x.p, "broker %d acknowledges %s, at offset %d of %s", b.id, x.value, offset, x.p)
		c.w.checks.acknowledge(x, offset)
	}
}

// neverStored reports whether an error guarantees that the record was not appended.
func neverStored(err error) bool {
	e, _ := errors.AsType[*failure.Error](err)
	if ne, ok := errors.AsType[*replica.NotEnoughReplicasError](err); ok {
		return !ne.Stored
	}
	return e != nil && (e.Code == failure.NotLeader || e.Code == failure.UnknownTopic)
}

// reader is a consumer without a group that polls every partition from the beginning.
type reader struct {
	w      *world
	id     int
	next   map[topic.Partition]int64
	epochs map[topic.Partition]int32 // highest leader epoch seen per partition, used to detect a stale leader
	busy   map[topic.Partition]bool
}

func (r *reader) read() {
	for _, p := range parts {
		r.readPartition(p)
	}
}

func (r *reader) readPartition(p topic.Partition) {
	b := r.w.findLeader(10+r.id, p)
	if b == nil || r.busy[p] {
		return
	}
	call := r.w.now
	r.busy[p] = true
	r.w.roundTrip(10+r.id, b, func() { r.busy[p] = false }, func(s *service.Service, back func(func())) {
		incarnation := b.incarnation
		r.w.runAfter(5*time.Second, func() { // after 5 seconds, give up on the fetch if the broker has stopped or restarted
			if b.incarnation != incarnation || !b.up {
				r.busy[p] = false
			}
		})
		q := service.FetchPartition{Partition: p, Offset: r.next[p], MaxBytes: 1 << 16, LeaderEpoch: r.epochs[p]}
		s.Fetch(service.Fetch{Partitions: []service.FetchPartition{q}}, func(all []service.Fetched) {
			back(func() { r.handleFetch(b, q, all[0], call) })
		})
	})
}

func (r *reader) handleFetch(b *broker, q service.FetchPartition, f service.Fetched, call time.Time) {
	p := q.Partition
	r.busy[p] = false
	if e, ok := errors.AsType[*failure.Error](f.Err); ok {
		if e.Code == failure.OutOfRange && e.LogEndOffset < q.Offset {
			r.w.checks.violation("went back: reader %d has read %s up to %d, and broker %d, which leads, ends at %d", r.id, p, q.Offset, b.id, e.LogEndOffset)
			r.next[p] = e.LogEndOffset
		}
		return
	}
	r.epochs[p] = max(r.epochs[p], f.PartitionState.LeaderEpoch)
	frames, err := record.ParseAll(f.Format, f.Frames)
	if err != nil {
		r.w.checks.violation("no frame: broker %d returned an invalid batch: %v", b.id, err)
		return
	}
	for _, frame := range frames {
		records, err := frame.Records()
		if err != nil {
			r.w.checks.violation("no record: broker %d returned an invalid record: %v", b.id, err)
		}
		for _, rec := range records {
			r.w.checks.read(r.id, b.id, p, rec.Offset, string(rec.Value), call)
		}
	}
	r.next[p] = max(r.next[p], f.Next)
}
