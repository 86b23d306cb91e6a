package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"logbook/engine/consumer"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// This file serves consumer groups that use Logbook's own (native) protocol instead of Kafka's. It also lists groups
// of all protocols.

type (
	groupMachine = group.Machine
	groupOutcome = group.Reply
	groupReply   = func(group.Reply)
)

// GroupReply is the response to a group member's request in Logbook's own protocol.
type GroupReply struct {
	Member     string
	Generation int32
	Partitions []Partition // the member's assignment, in response to Sync
	// Epoch is the coordinator epoch. If it is lower than one that the member has seen, the coordinator is stale and may lack recent commits.
	Epoch int32
}

// FindCoordinator returns the broker that coordinates a group.
//
// Errors: BadRequest, NotCoordinator (retry on the broker that the error names), Unavailable.
func (s *Coordinator) FindCoordinator(name string, done func(BrokerID, error)) {
	s.shards.findCoordinator(name, CheckGroup, done)
}

// Join adds a member to a group that uses Logbook's own protocol, and calls done when the next generation starts.
// Calling cancel abandons the request; if the member is new and not static, it is also removed from the group.
//
// It fails with the same errors as [Coordinator.Group].
func (s *Coordinator) Join(name string, r group.Request, done func(GroupReply, error)) (cancel func()) {
	r.Kind = group.Join
	if r.SessionTimeout == 0 {
		r.SessionTimeout = group.DefaultSessionTimeout
	}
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
func (h *hostedGroup) handleRequest(r group.Request, reply groupReply) {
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

func (h *hostedGroup) step(r group.Request, reply groupReply) {
	h.withLogEnds(r.Offsets, func(ends map[Partition]int64) { h.stepAt(r, ends, reply) })
}

// withLogEnds asks remote leaders for the log end offsets needed to validate an offset commit, and passes them to f.
// It asks only about partitions whose committed offset would move backward, which is allowed after a log truncation.
func (h *hostedGroup) withLogEnds(offsets map[Partition]int64, f func(ends map[Partition]int64)) {
	leaders := map[BrokerID][]Partition{}
	for p, offset := range offsets {
		if was, ok := h.lookupOffset(p); ok && offset < was.Offset {
			if a, ok := h.sh.s.host.Image().Assignment(p); ok && a.Leader != replica.None && a.Leader != h.sh.s.cfg.ID {
				leaders[a.Leader] = append(leaders[a.Leader], p)
			}
		}
	}
	ends := map[Partition]int64{}
	if len(leaders) == 0 {
		f(ends)
		return
	}
	h.busy = true // pause the group's request queue until the partition leaders respond
	latch := schedule.NewLatch(len(leaders))
	var mu sync.Mutex
	for _, id := range slices.Sorted(maps.Keys(leaders)) {
		ps := leaders[id]
		slices.SortFunc(ps, Partition.Compare)
		h.sh.s.host.Progress(id, ps, func(reports []Progress) {
			mu.Lock()
			for i, r := range reports {
				if r.Leads {
					ends[ps[i]] = r.LogEndOffset
				}
			}
			mu.Unlock()
			latch.CountDown(func() {
				h.sh.loop.Do(func() {
					h.busy = false
					f(ends)
					h.runQueued()
				})
			})
		})
	}
}

func (h *hostedGroup) stepAt(r group.Request, ends map[Partition]int64, reply groupReply) {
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
		storing[p] = h.sh.s.newCommit(p, NotedOffset{Offset: offset, Note: noMetadata})
	}
	records = append(records, offsetRecords(h.name, storing)...)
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

// validateCommit checks that the offsets are within their logs and, unless allowRewind is set, do not decrease.
func (h *hostedGroup) validateCommit(
	offsets map[Partition]int64, epochs map[Partition]int32, ends map[Partition]int64, allowRewind bool,
) error {
	if err := h.sh.s.checkEpochs(epochs); err != nil {
		return err
	}
	for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
		offset := offsets[p]
		if err := h.sh.s.host.Image().Check(p); err != nil {
			return err
		}
		key := consumer.OffsetKey{Consumer: h.name, Topic: p.Topic, Partition: p.ID}
		if offset < 0 {
			return &consumer.NegativeOffsetError{Key: key, Offset: offset}
		}
		// Reject an offset beyond the log end. This check is skipped unless this broker leads the partition.
		if look, err := h.sh.s.node.Look(p); err == nil {
			if err := consumer.CheckCommit(key, offset, look.LogEndOffset); err != nil {
				return err
			}
			ends[p] = look.LogEndOffset
		}
		if was, ok := h.lookupOffset(p); ok && offset < was.Offset && !allowRewind {
			if end, known := ends[p]; known && was.Offset > end {
				continue // the offset may decrease, because the log was truncated below the previous commit
			}
			return &consumer.OffsetRegressionError{Key: key, Committed: was.Offset, Wanted: offset}
		}
	}
	return nil
}

// SetOffsets commits offsets for an empty group, on behalf of a standalone consumer or an admin. Offsets may decrease
// only if allowRewind is set. epochs is as in group.Request, and may be nil.
//
// Errors: NotCoordinator, BadRequest (there are members), Regression, Rejoin, UnknownTopic, UnknownPartition, Unavailable.
func (s *Coordinator) SetOffsets(
	name string, offsets map[Partition]int64, epochs map[Partition]int32, allowRewind bool, done func(error),
) {
	if len(offsets) == 0 {
		done(fault.BadRequest("commit request contains no offsets"))
		return
	}
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		if err != nil {
			done(err)
			return
		}
		h, err := sh.admitGroup(name)
		if err != nil {
			done(err)
			return
		}
		h.enqueue(queuedOp{fail: done, run: func() {
			state, _, members := h.currentMembership()
			if n := len(members); n > 0 && state != group.Empty {
				done(fault.BadRequest("group %q has %d members, which commit their own offsets; stop them first", name, n))
				return
			}
			h.withLogEnds(offsets, func(ends map[Partition]int64) {
				if sh.closeErr != nil {
					done(s.host.Fail(sh.closeErr))
					return
				}
				if err := h.validateCommit(offsets, epochs, ends, allowRewind); err != nil {
					done(s.host.Fail(err))
					return
				}
				h.nextID++
				h.replies[h.nextID] = func(r group.Reply) { done(r.Err) }
				h.applyOutput(group.Output{Commits: maps.Clone(offsets), Replies: []group.Reply{{ID: h.nextID}}})
			})
		}})
		sh.removeIfUnused(h)
	})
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

// Committed returns a group's committed offsets. knownEpoch is the highest coordinator epoch that the caller has seen.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) Committed(name string, knownEpoch int32, done func(map[Partition]int64, error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		if err == nil && knownEpoch > sh.epoch {
			err = &failure.Error{
				Code:    failure.NotCoordinator,
				Message: fmt.Sprintf("broker %d coordinated the group in epoch %d, and a newer coordinator was elected in epoch %d", s.cfg.ID, sh.epoch, knownEpoch),
			}
		}
		if err != nil {
			done(nil, err)
			return
		}
		s.CommittedNotes(name, func(noted map[Partition]NotedOffset, err error) {
			if err != nil {
				done(nil, err)
				return
			}
			offsets := make(map[Partition]int64, len(noted))
			for p, o := range noted {
				offsets[p] = o.Offset
			}
			done(offsets, nil)
		})
	})
}

// GroupsReady returns an error if this broker cannot list all of its groups, because a partition of GroupsTopic is
// still starting or is corrupt, or if a partition has no leader, so that no broker lists its groups.
//
// Errors: NotLeader, Unavailable, Damaged (corrupt log).
func (s *Coordinator) GroupsReady() error {
	image := s.host.Image()
	t := image.Topic(GroupsTopic)
	if t == nil {
		return nil
	}
	for i := range t.Partitions {
		p := Partition{Topic: GroupsTopic, ID: i}
		if leader := t.Partitions[i].Leader; len(s.host.Members()) > 1 && leader != s.cfg.ID {
			if leader == replica.None {
				return fault.Unavailable("some groups have no coordinator, because %s has no leader; try again", p)
			}
			continue
		}
		if _, err := s.node.Look(p); err != nil {
			return s.host.Fail(err)
		}
		if err := s.shards.loadError(p); err != nil {
			return err
		}
	}
	return nil
}

// ListGroups returns the sorted names of the groups that this broker coordinates.
//
// Errors: NotLeader, NotCoordinator, Unavailable or Damaged (corrupt log) if the list would be incomplete.
func (s *Coordinator) ListGroups(done func([]string, error)) {
	s.shards.listNames(done)
}

// Groups returns the sorted names of the groups on all reachable brokers.
func (s *Coordinator) Groups(done func([]string)) {
	brokers := s.unfencedBrokers()
	lists := make([][]string, len(brokers))
	latch := schedule.NewLatch(len(lists))
	finish := func() { done(slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))) }
	for i, id := range brokers {
		if id == s.cfg.ID {
			s.shards.listNames(func(names []string, _ error) { lists[i] = names; latch.CountDown(finish) })
			continue
		}
		s.host.Call(0, id, func(call uint64) Message { return GroupsRequest{ID: call} }, func(m Message, _ error) {
			if r, ok := m.(GroupsResponse); ok {
				lists[i] = r.Names
			}
			latch.CountDown(finish)
		})
	}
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
