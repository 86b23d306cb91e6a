package coordinator

import (
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// This file serves Kafka's classic group protocol, in which the group leader computes the assignment.

// ErrOtherProtocol is returned if a request's group protocol is incompatible with that of the current members.
var ErrOtherProtocol = fault.New(failure.BadRequest, fault.InconsistentGroupProtocol,
	"service: the group has members that use a different group protocol; stop them first, or use the same protocol")

// withGroup looks up a group, or creates it if createIfMissing is set, and calls f with it on the group's event loop.
func (s *Coordinator) withGroup(name string, createIfMissing bool, f func(h *hostedGroup, err error)) {
	s.shards.withGroupShard(name, s.groupCallback(name, createIfMissing, f))
}

// groupCallback returns a callback that looks up the named group in its shard and passes it to f. If the group does not
// exist, it is created if createIfMissing is set; otherwise f gets group.ErrUnknownMember.
func (s *Coordinator) groupCallback(name string, createIfMissing bool, f func(h *hostedGroup, err error)) func(*shard, error) {
	return func(sh *shard, err error) {
		if err != nil {
			f(nil, err)
			return
		}
		h := sh.groups[name]
		if h == nil && createIfMissing {
			if h, err = sh.admitGroup(name); err != nil {
				f(nil, err)
				return
			}
		}
		if h == nil {
			f(nil, group.ErrUnknownMember)
			return
		}
		f(h, nil)
		sh.removeIfUnused(h)
	}
}

// enqueueMembership calls f with the named group, after the group's earlier membership requests have completed.
func (s *Coordinator) enqueueMembership(name string, createIfMissing bool, fail func(error), f func(h *hostedGroup)) {
	s.withGroup(name, createIfMissing, func(h *hostedGroup, err error) {
		if err != nil {
			fail(err)
			return
		}
		h.membership.enqueue(queuedOp{fail: fail, run: func() {
			f(h)
			h.sh.removeIfUnused(h)
		}})
	})
}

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

// FindClassic is like FindCoordinator, but also accepts the empty group name, which old Kafka clients use.
func (s *Coordinator) FindClassic(name string, done func(BrokerID, error)) {
	s.shards.findCoordinator(name, checkGroupOrEmpty, done)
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
			d.Members = append(d.Members, group.ClassicMember{ID: group.Shown(id)})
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

// ErrGroupNotEmpty is returned when deleting a group, or its offsets, while it has members.
var ErrGroupNotEmpty = fault.New(failure.BadRequest, fault.NonEmptyGroup, "service: the group has members; stop them first")

// ErrNoGroup is returned if a group does not exist.
var ErrNoGroup = fault.New(failure.BadRequest, fault.GroupIDNotFound, "service: there is no such group")

// DeleteGroup deletes an empty group and its committed offsets.
//
// Errors: ErrNoGroup, ErrGroupNotEmpty, NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DeleteGroup(name string, done func(error)) {
	s.enqueueExisting(name, done, func(h *hostedGroup) {
		if len(h.classic.Members()) > 0 || !h.consumer.Idle() || !h.share.Idle() || len(h.nativeMembers()) > 0 || len(h.pending) > 0 {
			done(ErrGroupNotEmpty)
			return
		}
		h.remove(done)
	})
}

// remove deletes a group.
func (h *hostedGroup) remove(done func(error)) {
	records := []record.Record{stateRecord(h.name, nil)}
	if h.membership.classic != nil || h.consumer.Epoch() > 0 {
		records = append(records, membershipRecord(h.name, membership{}))
	}
	for _, p := range slices.SortedFunc(maps.Keys(h.committed), Partition.Compare) {
		records = append(records, offsetTombstone(h.name, p))
	}
	h.writeTombstones(records, done, func() {
		h.sh.unloadGroup(h)
		// Fail the group's queued requests with a retriable error. A retry creates a new group.
		err := fault.Unavailable("group %q was just deleted; try again", h.name)
		h.failAll(err)
		h.membership.failAll(err)
	})
}

// DeleteOffsets deletes a group's committed offsets for the given partitions. A partition fails with ErrGroupNotEmpty
// if the group may still be consuming its topic. For a classic group, isSubscribed reports whether that is the case.
//
// Errors: ErrNoGroup, NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DeleteOffsets(
	name string, partitions []Partition, isSubscribed func(members []group.ClassicMember, topic string) bool, done func(map[Partition]error, error),
) {
	s.enqueueExisting(name, func(err error) { done(nil, err) }, func(h *hostedGroup) {
		out := map[Partition]error{}
		var records []record.Record
		members := h.classic.Members()
		for _, p := range partitions {
			switch {
			case len(members) > 0 && isSubscribed(members, p.Topic) || h.consumer.Reads(p.Topic) || h.share.Reads(p.Topic) || len(h.nativeMembers()) > 0:
				out[p] = ErrGroupNotEmpty
			default:
				out[p] = nil
				records = append(records, offsetTombstone(name, p))
			}
		}
		if len(records) == 0 {
			done(out, nil)
			return
		}
		h.writeTombstones(records, func(err error) { done(out, err) }, func() {
			for p, err := range out {
				if err == nil {
					delete(h.committed, p)
				}
			}
		})
	})
}

// enqueueExisting queues f behind the group's earlier operations. It fails with ErrNoGroup if the group does not
// exist.
func (s *Coordinator) enqueueExisting(name string, fail func(error), f func(h *hostedGroup)) {
	s.shards.withOffsetsShard(name, func(sh *shard, err error) {
		h := (*hostedGroup)(nil)
		if err == nil {
			if h = sh.groups[name]; h == nil {
				err = ErrNoGroup
			}
		}
		if err != nil {
			fail(err)
			return
		}
		h.enqueue(queuedOp{fail: fail, run: func() { f(h) }})
	})
}

// writeTombstones deletes group state from memory, and then appends the tombstones to the log. The order matters:
// compaction writes the in-memory state to the log, and could otherwise restore what the tombstones deleted.
func (h *hostedGroup) writeTombstones(records []record.Record, done func(error), removeFromMemory func()) {
	removeFromMemory()
	h.writeRecords(records, done)
}
