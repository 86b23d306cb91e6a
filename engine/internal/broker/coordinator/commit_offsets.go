package coordinator

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"logbook/engine/consumer"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/replica"
)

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
	s.enqueueInGroup(name, done, func(h *hostedGroup) {
		state, _, members := h.currentMembership()
		if n := len(members); n > 0 && state != group.Empty {
			done(fault.BadRequest("group %q has %d members, which commit their own offsets; stop them first", name, n))
			return
		}
		h.withLogEnds(offsets, func(ends map[Partition]int64) {
			if h.sh.closeErr != nil {
				done(s.host.Fail(h.sh.closeErr))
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
	})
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
		if look, err := h.sh.s.node.PartitionState(p); err == nil {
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

// CommitClassic serves Kafka's OffsetCommit request. An offset may be lower than the one it replaces. A client that is
// not a group member passes an empty member ID and generation -1, and can commit only while the group is empty.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from group.Classic.CheckCommit.
func (s *Coordinator) CommitClassic(name string, q group.ClassicRequest, offsets map[Partition]OffsetAndMetadata, done func(error)) {
	s.shards.withOffsetsShard(name, s.groupCallback(name, q.Generation < 0, func(h *hostedGroup, err error) {
		if err != nil {
			if errors.Is(err, group.ErrUnknownMember) && q.Member != "" {
				err = group.ErrIllegalGeneration // Kafka's error for a group that does not exist
			}
			done(err)
			return
		}
		c := &classicCommit{member: q, offsets: offsets, done: done}
		h.enqueue(queuedOp{fail: done, commit: c, run: func() { h.commitBatch(c) }})
	}))
}

// classicCommit is a Kafka OffsetCommit request that waits in a group's queue.
type classicCommit struct {
	member  group.ClassicRequest
	offsets map[Partition]OffsetAndMetadata
	done    func(error)
}

// commitBatch persists an offset commit together with the commits that follow it in the queue, so that they share one
// fsync.
func (h *hostedGroup) commitBatch(c *classicCommit) {
	all := map[Partition]OffsetAndMetadata{}
	var stored []func(error)
	for {
		if err := h.checkMayCommit(c.member, slices.Collect(maps.Keys(c.offsets))); err != nil || len(c.offsets) == 0 {
			c.done(err)
		} else {
			maps.Copy(all, c.offsets)
			stored = append(stored, c.done)
		}
		if len(h.queue) == 0 || h.queue[0].commit == nil || len(all) >= snapshotRecords {
			break
		}
		c = h.queue[0].commit
		h.queue = h.queue[1:]
	}
	if len(stored) == 0 {
		return
	}
	h.storeOffsets(all, func(err error) {
		for _, done := range stored {
			done(err)
		}
	})
}

// checkMayCommit returns an error if the sender of q may not commit offsets for the partitions.
func (h *hostedGroup) checkMayCommit(q group.ClassicRequest, ps []Partition) error {
	err := h.consumer.CheckEpoch(q.Member, q.Generation, ps...)
	if h.consumer.Idle() {
		err = h.classic.CheckCommit(h.sh.s.now(), q)
	}
	if err == nil && (len(h.nativeMembers()) > 0 || !h.share.Idle()) {
		err = ErrOtherProtocol
	}
	h.scheduleClassic()
	return err
}

// checkEpochs refuses offsets that were read at leader epochs of a deleted topic. Its successor
// starts above them all.
func (s *Coordinator) checkEpochs(epochs map[Partition]int32) error {
	image := s.host.Image()
	for _, p := range slices.SortedFunc(maps.Keys(epochs), Partition.Compare) {
		if t := image.Topic(p.Topic); t != nil && epochs[p] < t.Epoch {
			return fault.StaleCommit(p)
		}
	}
	return nil
}

// storeOffsets persists offsets and makes them visible once they are durable.
func (h *hostedGroup) storeOffsets(offsets map[Partition]OffsetAndMetadata, done func(error)) {
	var records []record.Record
	h.storing = map[Partition]committedOffset{}
	for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
		at := h.sh.s.newCommit(p, offsets[p])
		records = append(records, offsetRecord(h.name, p, at))
		h.storing[p] = at
	}
	records = append(records, h.supersedePending(h.storing)...)
	h.writeRecords(records, func(err error) {
		if err == nil {
			maps.Copy(h.committed, h.storing)
		}
		h.storing = nil
		done(err)
	})
}
