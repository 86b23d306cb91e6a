package coordinator

import (
	"maps"
	"slices"

	"logbook/engine/group"
)

// This file serves Kafka's classic group protocol, in which the group leader computes the assignment.

// respondClassic persists membership changes and then delivers the responses.
func (h *hostedGroup) respondClassic(replies []group.ClassicReply) {
	h.scheduleClassic()
	h.storeMembers(func(err error) { h.deliverClassic(replies, err) })
}

// deliverClassic sends each reply to the request that is waiting for it. If err is not nil, the requests get err
// instead.
func (h *hostedGroup) deliverClassic(replies []group.ClassicReply, err error) {
	for _, r := range replies {
		if f := h.classicReplies[r.ID]; f != nil {
			delete(h.classicReplies, r.ID)
			if err != nil {
				r = group.ClassicReply{ID: r.ID, Err: err, Generation: -1}
			}
			f(r)
		}
	}
}

// scheduleClassic sets a timer for the classic group's next deadline, such as a session or rebalance timeout.
func (h *hostedGroup) scheduleClassic() {
	h.resetTimer(&h.classicTimer, h.classic.Next(), func() { h.respondClassic(h.classic.Tick(h.sh.s.now())) })
}

// registerClassic allocates an ID for a classic-protocol request, and stores the callback that will receive its
// response.
func (h *hostedGroup) registerClassic(done func(group.ClassicReply)) uint64 {
	h.nextID++
	h.classicReplies[h.nextID] = done
	return h.nextID
}

// JoinClassic handles a JoinGroup request. In a classic group, it calls done when the next generation starts.
//
// The reply's Err can be NotCoordinator, BadRequest, Unavailable, or any error from group.Classic.Join.
func (s *Coordinator) JoinClassic(name string, q group.ClassicJoin, done func(group.ClassicReply)) {
	if q.Member == "" {
		id, err := randomID(s.cfg.Random)
		if err != nil {
			done(group.ClassicReply{Err: s.host.Fail(err), Generation: -1})
			return
		}
		q.NewMember = id
		if prefix := q.Instance; prefix != "" {
			q.NewMember = prefix + "-" + id
		} else if q.ClientID != "" {
			q.NewMember = q.ClientID + "-" + id
		}
	}
	s.enqueueMembership(name, q.Member == "", func(err error) { done(group.ClassicReply{Err: err, Member: q.Member, Generation: -1}) }, func(h *hostedGroup) {
		if err := h.checkProtocol(classicProtocol, consumerProtocol); err != nil {
			done(group.ClassicReply{Err: err, Member: q.Member, Generation: -1})
			return
		}
		q.ID = h.registerClassic(done)
		if !h.consumer.Idle() {
			h.respondConsumer([]group.ClassicReply{h.consumer.JoinClassic(s.now(), topicCatalog{s.host.Image()}, q)})
			return
		}
		h.respondClassic(h.classic.Join(s.now(), q))
	})
}

// SyncClassic handles a SyncGroup request, which fetches a member's assignment.
//
// The reply's Err can be NotCoordinator, BadRequest, Unavailable, or any error from group.Classic.Sync.
func (s *Coordinator) SyncClassic(name string, q group.ClassicRequest, done func(group.ClassicReply)) {
	s.enqueueMembership(name, false, func(err error) { done(group.ClassicReply{Err: err}) }, func(h *hostedGroup) {
		q.ID = h.registerClassic(done)
		if !h.consumer.Idle() {
			h.respondConsumer([]group.ClassicReply{h.consumer.SyncClassic(s.now(), q)})
			return
		}
		h.respondClassic(h.classic.Sync(s.now(), q))
	})
}

// HeartbeatClassic keeps a member's session alive.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from group.Classic.Heartbeat.
func (s *Coordinator) HeartbeatClassic(name string, q group.ClassicRequest, done func(error)) {
	s.enqueueMembership(name, false, done, func(h *hostedGroup) {
		if !h.consumer.Idle() {
			err := h.consumer.HeartbeatClassic(s.now(), topicCatalog{s.host.Image()}, q)
			h.respondConsumer(nil)
			done(err)
			return
		}
		err := h.classic.Heartbeat(s.now(), q)
		h.scheduleClassic()
		done(err)
	})
}

// LeaveClassic removes a member from a classic group.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from group.Classic.Leave.
func (s *Coordinator) LeaveClassic(name string, q group.ClassicRequest, done func(error)) {
	s.enqueueMembership(name, false, done, func(h *hostedGroup) {
		q.ID = h.registerClassic(func(r group.ClassicReply) { done(r.Err) })
		if !h.consumer.Idle() {
			h.respondConsumer([]group.ClassicReply{h.consumer.LeaveClassic(topicCatalog{s.host.Image()}, q)})
			return
		}
		h.respondClassic(h.classic.Leave(s.now(), q))
	})
}

// ClassicGroup describes a group for the DescribeGroups and ListGroups APIs.
type ClassicGroup struct {
	Name         string
	State        group.State
	ProtocolType string
	Protocol     string
	Members      []group.ClassicMember
	Known        bool   // the group exists
	Type         string // the group type: "classic", "consumer" or "share"; see also DescribeConsumer and DescribeShare
}

// DescribeClassic describes a group that this broker coordinates.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DescribeClassic(name string, done func(ClassicGroup, error)) {
	s.shards.withOffsetsShard(name, func(sh *shard, err error) {
		d := ClassicGroup{Name: name}
		if err == nil {
			if h := sh.groups[name]; h != nil {
				d = h.describeClassic()
			}
		}
		done(d, err)
	})
}

func (h *hostedGroup) describeClassic() ClassicGroup {
	d := ClassicGroup{Name: h.name, Known: true, Type: "classic", State: h.classic.State(), Members: h.classic.Members()}
	d.ProtocolType, d.Protocol = h.classic.Protocol()
	if h.consumer.Epoch() > 0 && h.classic.Idle() { // a KIP-848 group keeps its type after its last member has left
		d.State, d.ProtocolType, d.Protocol, d.Type = h.consumer.State(), "consumer", h.consumer.Assignor(), "consumer"
	} else if h.classic.Idle() && h.isShared() {
		d.State, d.ProtocolType, d.Protocol, d.Type = h.share.State(), "share", "", "share"
	}
	if own := h.nativeMembers(); len(own) > 0 { // also describe members that use Logbook's own protocol instead of Kafka's
		d.State, d.ProtocolType = h.machine.State(), "logbook"
		for _, id := range slices.Sorted(maps.Keys(own)) {
			d.Members = append(d.Members, group.ClassicMember{ID: group.Redact(id)})
		}
	}
	return d
}

// ClassicGroups describes all groups that this broker coordinates. It fails as ListGroups does.
func (s *Coordinator) ClassicGroups(done func([]ClassicGroup, error)) {
	collect(s.shards, func(sh *shard) (groups []ClassicGroup) {
		for _, name := range slices.Sorted(maps.Keys(sh.groups)) {
			groups = append(groups, sh.groups[name].describeClassic())
		}
		return groups
	}, done)
}
