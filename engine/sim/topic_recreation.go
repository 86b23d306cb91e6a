package sim

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// topicRecreator deletes and recreates a topic in a loop, and checks that no record or committed offset survives.
type topicRecreator struct {
	w           *world
	client      *txnProducer // used only for its request retry logic; it runs no transactions
	incarnation int
}

const (
	recreatedName  = "again"
	recreatedGroup = "again's readers"
)

var recreatedPartition = topic.Partition{Topic: recreatedName}

func startTopicRecreator(w *world) {
	a := &topicRecreator{w: w, client: &txnProducer{w: w, n: txnProducers + 1}}
	w.runAfter(100*time.Millisecond, a.recreate)
}

// activeController returns a broker that believes it is the active controller, or nil.
func (a *topicRecreator) activeController() *broker {
	for _, b := range a.w.brokers {
		if b.up && !b.paused && b.service.ControllerID() == service.BrokerID(b.id) {
			return b
		}
	}
	return nil
}

// step sends one request of the topic's delete-and-create cycle, and calls next if it succeeds. An error restarts the
// cycle, unless its code is ignoredCode (for example, TopicExists after a retried create).
func (a *topicRecreator) step(to func() *broker, fn func(s *service.Service, reply func(error, ...func())), ignoredCode failure.Code, next func()) {
	a.client.retry(to, fn, func(err error) {
		if e, ok := errors.AsType[*failure.Error](err); err != nil && (!ok || e.Code != ignoredCode) {
			a.w.runAfter(200*time.Millisecond, a.recreate)
			return
		}
		next()
	})
}

func (a *topicRecreator) recreate() {
	if a.w.isNearEnd() {
		return
	}
	a.incarnation++
	incarnation := fmt.Sprintf("life %d", a.incarnation)
	remake := func(s *service.Service, reply func(error, ...func())) {
		s.CreateTopic(controller.TopicSpec{Name: recreatedName, Partitions: 1}, func(_ *metadata.Topic, err error) { reply(err) })
	}
	remove := func(s *service.Service, reply func(error, ...func())) {
		s.ChangeTopic(controller.TopicChange{Name: recreatedName, Delete: true}, errorOnly(reply))
	}
	rest := func() {
		a.w.runAfter(between(a.w.random(forClient+uint64(30+a.client.n)), 100*time.Millisecond, 2*time.Second), a.recreate)
	}
	a.step(a.activeController, remove, failure.UnknownTopic, func() {
		a.step(a.activeController, remake, failure.TopicExists, func() {
			a.step(a.client.coordinator(recreatedGroup), a.checkNoOffset, "", func() {
				a.step(func() *broker { return a.w.findLeader(30+a.client.n, recreatedPartition) }, a.write(incarnation), "", func() {
					a.step(a.client.coordinator(recreatedGroup), a.commit, "", func() {
						a.w.tracef("recreated topic: %s is complete", incarnation)
						rest()
					})
				})
			})
		})
	})
}

// checkNoOffset checks that the group has no committed offset in the newly created topic.
func (a *topicRecreator) checkNoOffset(s *service.Service, reply func(error, ...func())) {
	s.Coordinator().Committed(recreatedGroup, 0, func(all map[topic.Partition]int64, err error) {
		reply(err, func() {
			if offset, there := all[recreatedPartition]; there {
				a.w.checks.violation("an offset outlives its topic: committed offset %d is still there in incarnation %d", offset, a.incarnation)
			}
		})
	})
}

// commit commits an offset for the group. The next cycle checks that deleting the topic also deleted this offset.
func (a *topicRecreator) commit(s *service.Service, reply func(error, ...func())) {
	s.Coordinator().SetOffsets(recreatedGroup, map[topic.Partition]int64{recreatedPartition: 1}, nil, true, errorOnly(reply))
}

// write produces a value, and checks that a fetch returns no record from before the topic was recreated.
func (a *topicRecreator) write(value string) func(s *service.Service, reply func(error, ...func())) {
	return func(s *service.Service, reply func(error, ...func())) {
		batch, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte(value)}}, record.Encoding{Timestamp: a.w.now}, commitlog.Limits{})
		if err != nil {
			panic(err) // encoding one small record cannot fail
		}
		acks := replica.Quorum
		s.Produce(service.Produce{Topic: recreatedName, Acks: &acks, Batch: batch}, func(_ service.Produced, err error) {
			if err != nil {
				reply(err)
				return
			}
			s.Fetch(service.Fetch{Partitions: []service.FetchPartition{{Partition: recreatedPartition, MaxBytes: 1 << 16}}}, func(all []service.Fetched) {
				reply(all[0].Err, func() {
					for r, err := range all[0].Records(0) {
						if err == nil && string(r.Value) != value && strings.HasPrefix(string(r.Value), "life") {
							a.w.checks.violation("a record outlives its topic: %q, in %s", r.Value, value)
						}
					}
				})
			})
		})
	}
}
