package sim

import (
	"errors"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// initialPartitions lists the partitions that the topic of a swarm test always has.
var initialPartitions = []topic.Partition{{Topic: swarmTopic, ID: 0}, {Topic: swarmTopic, ID: 1}}

// administer queues an administrative operation. Such operations run one at a time.
func (s *swarm) administer(job func(done func())) {
	var next func()
	next = func() {
		if s.adminJobs = s.adminJobs[1:]; len(s.adminJobs) > 0 {
			s.adminJobs[0](next)
		}
	}
	if s.adminJobs = append(s.adminJobs, job); len(s.adminJobs) == 1 {
		job(next)
	}
}

// deleteRecords deletes all acknowledged records of a partition, or all but a few.
func (s *swarm) deleteRecords(done func()) {
	c := s.admin
	c.topic = s.topic
	log := s.log(c.topic.ID, c.rng.IntN(len(c.topic.Partitions)))
	below := max(0, log.end-c.rng.Int64N(2)*c.rng.Int64N(10))
	log.deletedBelow = max(log.deletedBelow, below)
	call(c, request[int64]{name: "DeleteRecords", to: c.leaderOf(log.partition), send: func(b *service.Service, reply func(int64, error)) {
		if log.lossAllowed {
			below = 0 // the log may no longer reach that offset
		}
		b.DeleteRecords(log.partition, below, reply)
	}}, func(start int64) {
		s.w.tracef("%s starts at %d", log.partition, start)
		s.exercised[deleteRecords] = s.exercised[deleteRecords] || start > 0
		done()
	})
}

func (s *swarm) addPartition(done func()) {
	want := len(s.topic.Partitions) + 1
	s.changeTopic(func(t *metadata.Topic) bool { return t != nil && len(t.Partitions) == want }, func(b *service.Service, reply func(error)) {
		b.ChangeTopic(controller.TopicChange{Name: swarmTopic, Partitions: want}, reply)
	}, done)
}

// stopCompaction changes the cleanup policy, which leaves each replica with its own offset gaps.
func (s *swarm) stopCompaction(done func()) {
	change := controller.TopicChange{
		Name:     swarmTopic,
		Settings: map[string]*string{"cleanup.policy": new("delete")},
	}
	applied := func(t *metadata.Topic) bool {
		return t != nil && t.Settings["cleanup.policy"] == "delete"
	}

	s.exercised[stoppedCompaction] = true
	s.changeTopic(applied, func(b *service.Service, reply func(error)) {
		b.ChangeTopic(change, reply)
	}, done)
}

func (s *swarm) recreateTopic(done func()) {
	s.topic = nil
	s.changeTopic(func(t *metadata.Topic) bool { return t == nil }, func(b *service.Service, reply func(error)) {
		b.ChangeTopic(controller.TopicChange{Name: swarmTopic, Delete: true}, reply)
	}, func() {
		s.changeTopic(func(t *metadata.Topic) bool { return t != nil }, func(b *service.Service, reply func(error)) {
			b.CreateTopic(s.w.cfg.swarmSpec(), func(_ *metadata.Topic, err error) { reply(err) })
		}, func() {
			s.exercised[recreatedTopic] = true
			done()
		})
	})
}

// changeTopic retries a topic change until it appears in the active controller's metadata, and then updates the
// clients' view of the topic.
func (s *swarm) changeTopic(applied func(*metadata.Topic) bool, command func(*service.Service, func(error)), done func()) {
	c := s.admin
	c.topic = nil
	call(c, request[*metadata.Topic]{name: "topic change", to: c.activeController, send: func(b *service.Service, reply func(*metadata.Topic, error)) {
		switch t := b.Image().Topic(swarmTopic); {
		case b.ControllerID() != b.ID() || b.CutOff():
			reply(nil, errTimeout)
		case applied(t):
			reply(t, nil)
		default:
			command(b, func(err error) { reply(nil, errors.Join(errTimeout, err)) })
		}
	}}, func(t *metadata.Topic) {
		s.topic = t
		if t != nil {
			s.w.tracef("topic %v has %d partitions", t.ID, len(t.Partitions))
		}
		done()
	})
}

// repair runs "logbook repair --apply" on the replicas of a stopped broker.
func (s *swarm) repair(b *broker) {
	b.finishShutdown()
	if b.up {
		return
	}

	for _, p := range initialPartitions {
		dir := topic.PartitionDir("broker/topics/"+p.Topic, p.ID)
		plan, err := commitlog.PlanRepair(b.disk, dir, nil)
		if err != nil || len(plan.Found) == 0 {
			continue
		}

		err = plan.Apply()
		s.exercised[offlineRepair] = true
		s.w.tracef("repair of %s gives up %v and keeps [%d, %d) (error: %v)",
			p, plan.Lost, plan.Start, plan.End, err)
	}
}

// recoverReplicas runs "logbook recover" on a broker's replicas. It repeats the command for a
// moment, so that one can arrive before a starting follower has truncated its log by itself.
func (s *swarm) recoverReplicas(b *broker) {
	for delay := time.Duration(0); delay < 300*time.Millisecond; delay += 5 * time.Millisecond {
		b.afterFunc(delay, func() {
			for _, p := range initialPartitions {
				b.service.Recover(p, func(error) {})
			}
		})
	}
}

// electUnclean asks a broker for unclean elections, like Kafka's ElectLeaders.
func (s *swarm) electUnclean(b *broker) {
	b.afterFunc(0, func() {
		for _, p := range initialPartitions {
			s.elections.force(b.service, p)
		}
	})
}

// moveOffAndBack reassigns a partition to the two other brokers, and then to all three.
func (s *swarm) moveOffAndBack(partition int, id service.BrokerID, done func()) {
	p := initialPartitions[partition]
	all := []service.BrokerID{id, id%swarmReplicas + 1, (id+1)%swarmReplicas + 1}
	s.reassign(p, all[1:], func() {
		s.exercised[reassignment] = true
		s.reassign(p, all, done)
	})
}

func (s *swarm) reassign(p topic.Partition, to []service.BrokerID, done func()) {
	applied := func(t *metadata.Topic) bool {
		return t != nil && slices.Equal(t.Partitions[p.ID].Replicas, to)
	}
	s.changeTopic(applied, func(b *service.Service, reply func(error)) {
		if a, _ := b.Image().Assignment(p); slices.Equal(a.Target, to) {
			reply(nil) // asking again would start another leader epoch
			return
		}
		b.Reassign(p, to, reply)
	}, done)
}
