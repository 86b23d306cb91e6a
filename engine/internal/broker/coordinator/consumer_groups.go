package coordinator

import (
	"cmp"

	"logbook/engine/group"
	"logbook/engine/metadata"
)

// This file serves the KIP-848 consumer protocol, in which the coordinator sends assignments in heartbeat responses.
// Offset commits work as in the classic protocol, with the member epoch as the generation.

// HeartbeatConsumer handles a KIP-848 heartbeat. Members also use heartbeats to join and leave the group.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from group.Consumer.Heartbeat.
func (s *Coordinator) HeartbeatConsumer(name string, q group.ConsumerHeartbeat, done func(group.ConsumerReply, error)) {
	if q.Member == "" && q.Epoch == 0 {
		id, err := randomID(s.cfg.Random)
		if err != nil {
			done(group.ConsumerReply{}, s.host.Fail(err))
			return
		}
		q.Member = id
	}
	s.enqueueMembership(name, q.Epoch == 0, func(err error) { done(group.ConsumerReply{}, err) }, func(h *hostedGroup) {
		if err := h.upgrade(); err != nil {
			done(group.ConsumerReply{}, err)
			return
		}
		h.consumer.SetOptions(s.consumerOptions(name))
		r, err := h.consumer.Heartbeat(s.now(), topicCatalog{s.host.Image()}, q)
		h.downgrade()
		h.scheduleConsumer()
		h.storeMembers(func(failed error) { done(r, cmp.Or(err, failed)) })
	})
}

func (s *Coordinator) consumerOptions(name string) group.ConsumerOptions {
	return s.groupOptions(name, metadata.ConsumerSession, metadata.ConsumerHeartbeats, s.cfg.Consumers)
}

// respondConsumer persists a KIP-848 group's membership changes, and then responds to its classic-protocol members.
func (h *hostedGroup) respondConsumer(replies []group.ClassicReply) {
	h.downgrade()
	h.scheduleConsumer()
	h.respondClassic(replies)
}

// scheduleConsumer sets a timer for the KIP-848 group's next deadline, such as a session timeout.
func (h *hostedGroup) scheduleConsumer() {
	h.resetTimer(&h.consumerTimer, h.consumer.Next(), func() {
		h.consumer.Tick(h.sh.s.now(), topicCatalog{h.sh.s.host.Image()})
		h.respondConsumer(nil)
	})
}

// ConsumerGroup describes a KIP-848 consumer group.
type ConsumerGroup struct {
	State    group.State
	Epoch    int32
	Assignor string
	Members  []group.ConsumerMember
}

// DescribeConsumer describes a KIP-848 group that this broker coordinates.
//
// Errors: ErrNoGroup (also for a group of another type), NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DescribeConsumer(name string, done func(ConsumerGroup, error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		var d ConsumerGroup
		if err == nil {
			if h := sh.groups[name]; h == nil || h.consumer.Epoch() == 0 {
				err = ErrNoGroup
			} else {
				d = ConsumerGroup{State: h.consumer.State(), Epoch: h.consumer.Epoch(), Assignor: h.consumer.Assignor(), Members: h.consumer.Members()}
			}
		}
		done(d, err)
	})
}

// CheckConsumer validates a KIP-848 member's ID and epoch before an offset fetch.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from group.Consumer.CheckEpoch.
func (s *Coordinator) CheckConsumer(name, member string, epoch int32, done func(error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		if err == nil {
			if h := sh.groups[name]; h != nil && !h.consumer.Idle() { // only KIP-848 groups have a member epoch to validate
				err = h.consumer.CheckEpoch(member, epoch)
			}
		}
		done(err)
	})
}
