package coordinator

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// This file serves consumer groups that use Logbook's own (native) protocol instead of Kafka's.

// GroupReply is the response to a group member's request in Logbook's own protocol.
type GroupReply struct {
	Member     string
	Generation int32
	Partitions []Partition // the member's assignment, in response to Sync
	// Epoch is the coordinator epoch. If it is lower than one that the member has seen, the coordinator is stale and may lack recent commits.
	Epoch int32
}

// Join adds a member to a group that uses Logbook's own protocol, and calls done when the next generation starts.
// Calling cancel abandons the request; if the member is new and not static, it is also removed from the group.
//
// It fails with the same errors as [Coordinator.Group].
func (s *Coordinator) Join(name string, r group.Request, done func(GroupReply, error)) (cancel func()) {
	r.Kind = group.Join
	r.SessionTimeout = cmp.Or(r.SessionTimeout, group.DefaultSessionTimeout)
	fresh := r.Member == ""
	if !fresh {
		r.NewMember = ""
	} else if r.NewMember == "" {
		id, err := randomID(s.cfg.Random)
		if err != nil {
			done(GroupReply{}, s.host.Fail(err))
			return func() {}
		}
		r.NewMember = name + "-" + id
	} else if err := group.CheckName(r.NewMember); err != nil {
		done(GroupReply{}, fault.BadRequest("invalid member ID (the rules for group names apply): %v", err))
		return func() {}
	}
	if len(r.Topics) == 0 {
		done(GroupReply{}, fault.BadRequest("a member must subscribe to at least one topic"))
		return func() {}
	}
	var responded onceFlag
	s.Group(name, r, func(reply GroupReply, err error) {
		if responded.set() {
			done(reply, err)
			return
		}
		// The client canceled its join and never learned its new member ID, so remove that member from the group.
		if err == nil && fresh && r.Instance == "" {
			s.Group(name, group.Request{Kind: group.Leave, Member: reply.Member, Generation: reply.Generation}, func(GroupReply, error) {})
		}
	})
	return func() {
		if responded.set() {
			done(GroupReply{}, fault.Unavailable("the join request was canceled"))
		}
	}
}

// Group handles a Sync, Heartbeat, Leave or Commit request in Logbook's own protocol. A group processes requests in arrival order.
//
// Errors: NotCoordinator, UnknownMember, Rejoin, Fenced, Regression, BadRequest,
// UnknownTopic, Unavailable.
func (s *Coordinator) Group(name string, r group.Request, done func(GroupReply, error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		if err != nil {
			done(GroupReply{}, err)
			return
		}
		if sh.groups[name] == nil && r.Kind != group.Join {
			done(GroupReply{}, s.host.Fail(group.ErrUnknownMember)) // an unknown group has no members, and only a join may create it
			return
		}
		h, err := sh.admitGroup(name)
		if err == nil && r.Kind == group.Join {
			err = s.host.Fail(h.checkProtocol(nativeProtocol))
		}
		if err != nil {
			done(GroupReply{}, err)
			return
		}
		reply := func(out group.Reply) {
			done(GroupReply{Member: out.Member, Generation: out.Generation, Partitions: out.Partitions, Epoch: sh.epoch}, s.host.Fail(out.Err))
		}
		h.enqueue(queuedOp{run: func() { h.handleRequest(r, reply) }, fail: func(err error) { reply(group.Reply{Err: err}) }})
		sh.removeIfUnused(h)
	})
}

// handleRequest refreshes the partition counts if necessary, and passes the request to the state machine.
func (h *hostedGroup) handleRequest(r group.Request, reply func(group.Reply)) {
	var counts map[string]int
	if len(r.Topics) > 0 {
		var err error
		if counts, err = h.sh.s.partitionCounts(r.Topics); err != nil {
			reply(group.Reply{Err: err})
			return
		}
		if g, ok := h.machine.(interface{ Counts() map[string]int }); ok {
			all := g.Counts()
			maps.Copy(all, counts)
			counts = all
		}
	} else if r.Kind == group.Heartbeat {
		counts = h.changedCounts()
	}
	if counts != nil {
		h.applyOutput(h.machine.SetCounts(h.sh.s.now(), counts))
		if h.busy { // the group is writing its state to the log, so handle this request as soon as that finishes
			h.queue = slices.Insert(h.queue, 0, queuedOp{run: func() { h.step(r, reply) }, fail: func(err error) { reply(group.Reply{Err: err}) }})
			return
		}
	}
	h.step(r, reply)
}

// changedCounts returns the partition counts of the subscribed topics if any has changed, and nil otherwise. A change
// triggers a rebalance.
func (h *hostedGroup) changedCounts() map[string]int {
	g, ok := h.machine.(interface{ Counts() map[string]int })
	if !ok {
		return nil
	}
	counts, changed := g.Counts(), false
	for name, n := range counts {
		if t := h.sh.s.host.Image().Topic(name); t != nil && len(t.Partitions) != n { // do not rebalance for a deleted topic, which may be recreated
			counts[name], changed = len(t.Partitions), true
		}
	}
	if !changed {
		return nil
	}
	return counts
}

func (h *hostedGroup) step(r group.Request, reply func(group.Reply)) {
	h.withLogEnds(r.Offsets, func(ends map[Partition]int64) { h.stepAt(r, ends, reply) })
}

func (h *hostedGroup) stepAt(r group.Request, ends map[Partition]int64, reply func(group.Reply)) {
	if h.sh.closeErr != nil {
		reply(group.Reply{Err: h.sh.closeErr})
		return
	}
	if err := h.validateCommit(r.Offsets, r.Epochs, ends, false); err != nil {
		reply(group.Reply{Err: err})
		return
	}
	h.nextID++
	r.ID = h.nextID
	h.replies[r.ID] = reply
	h.applyOutput(h.machine.Step(h.sh.s.now(), r))
}

// applyOutput persists the changes from a step of the group's state machine, and sends the responses only once they
// are durable.
func (h *hostedGroup) applyOutput(out group.Output) {
	var records []record.Record
	if out.Save {
		h.lastActive = h.sh.s.now()
		records = append(records, stateRecord(h.name, h.machine.Snapshot()))
	}
	storing := map[Partition]committedOffset{}
	for p, offset := range out.Commits {
		storing[p] = h.sh.s.newCommit(p, OffsetAndMetadata{Offset: offset, Note: noMetadata})
	}
	records = append(records, offsetRecords(h.name, storing)...)
	records = append(records, h.supersedePending(storing)...)
	if len(records) == 0 {
		h.sendReplies(out)
		return
	}
	h.storing = storing
	h.writeRecords(records, func(err error) {
		h.storing = nil
		// On failure there is nothing to send here: the coordinator unloads the group and fails all its pending requests.
		if err == nil {
			maps.Copy(h.committed, storing)
			h.sendReplies(out)
		}
	})
}

func (h *hostedGroup) sendReplies(out group.Output) {
	h.logRebalance()
	for _, r := range out.Replies {
		h.reply(r)
	}
	h.scheduleNative()
}

func (h *hostedGroup) reply(r group.Reply) {
	if f := h.replies[r.ID]; f != nil {
		delete(h.replies, r.ID)
		f(r)
	}
}

// nativeMembers returns each member's assigned partitions, for a group that uses Logbook's own protocol. It returns
// nil if the group implementation does not report assignments.
func (h *hostedGroup) nativeMembers() map[string][]Partition {
	if g, ok := h.machine.(interface {
		Assignment() map[string][]Partition
	}); ok {
		return g.Assignment()
	}
	return nil
}

func (s *Coordinator) partitionCounts(topics []string) (map[string]int, error) {
	image := s.host.Image()
	counts := map[string]int{}
	for _, name := range topics {
		t := image.Topic(name)
		if t == nil {
			return nil, &topic.UnknownError{Name: name}
		}
		counts[name] = len(t.Partitions)
	}
	return counts, nil
}

// scheduleNative sets a timer for the next session or rebalance deadline of a group that uses Logbook's own protocol.
func (h *hostedGroup) scheduleNative() {
	next := h.machine.Next()
	if next.Equal(h.due) && h.timer != nil {
		return
	}
	h.sh.s.timers.Stop(h.timer)
	h.timer, h.due = nil, next
	if next.IsZero() || h.sh.closeErr != nil {
		return
	}
	h.timer = h.sh.s.timers.Set(next, func() {
		h.sh.loop.Do(func() {
			h.timer = nil
			h.enqueue(queuedOp{run: func() { h.applyOutput(h.machine.Tick(h.sh.s.now())); h.sh.removeIfUnused(h) }, fail: func(error) {}})
		})
	})
}

// onceFlag is a flag whose set method reports true only for the first call.
type onceFlag struct{ done atomic.Bool }

func (o *onceFlag) set() bool { return o.done.CompareAndSwap(false, true) }
