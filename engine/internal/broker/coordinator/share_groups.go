package coordinator

import (
	"time"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
)

// This file manages share group membership, and persists the delivery state of share partitions on behalf of their
// leaders.

// ErrSharedElsewhere means that a share partition's persisted state was changed concurrently. The partition leader must reload it.
var ErrSharedElsewhere = fault.New(failure.Unavailable, fault.InvalidRecordState,
	"service: the share group's delivery state was changed by another broker; try again")

// HeartbeatShare handles a share group heartbeat. Members also use heartbeats to join and leave the group.
//
// Errors: ErrOtherProtocol, NotCoordinator, BadRequest, Unavailable, or any error from group.Share.Beat.
func (s *Coordinator) HeartbeatShare(name string, q group.ShareBeat, done func(group.ConsumerReply, error)) {
	s.withGroup(name, q.Epoch == 0, func(h *hostedGroup, err error) {
		if err == nil {
			err = h.checkProtocol(shareProtocol)
		}
		if err != nil {
			done(group.ConsumerReply{}, err)
			return
		}
		opt := s.groupOptions(name, metadata.ShareSession, metadata.ShareHeartbeats, group.ConsumerOptions{})
		r, err := h.share.Beat(s.now(), topicCatalog{s.host.Image()}, opt, q)
		h.logRebalance()
		h.scheduleShare()
		done(r, err)
	})
}

// scheduleShare sets a timer for the share group's next session timeout.
func (h *hostedGroup) scheduleShare() {
	h.resetTimer(&h.shareTimer, h.share.Next(), func() {
		h.share.Tick(h.sh.s.now(), topicCatalog{h.sh.s.host.Image()})
		h.logRebalance()
		h.scheduleShare()
	})
}

// ShareGroup describes a share group.
type ShareGroup struct {
	State   group.State
	Epoch   int32
	Members []group.ShareMember
}

// DescribeShare describes a share group that this broker coordinates.
//
// Errors: ErrNoGroup (also for a group of another type), NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) DescribeShare(name string, done func(ShareGroup, error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		var d ShareGroup
		if err == nil {
			if h := sh.groups[name]; h == nil || !h.isShared() {
				err = ErrNoGroup
			} else {
				d = ShareGroup{State: h.share.State(), Epoch: h.share.Epoch(), Members: h.share.Members()}
			}
		}
		done(d, err)
	})
}

// isShared reports whether this is, or was, a share group.
func (h *hostedGroup) isShared() bool {
	if h.share.Epoch() > 0 || h.shared {
		return true
	}
	for _, at := range h.committed {
		if at.Note.Version > 0 {
			return true
		}
	}
	return false
}

// SetShared sets a share group's start offsets, as AlterShareGroupOffsets does. The group must have no members.
//
// Errors: ErrGroupNotEmpty, ErrOtherProtocol, NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) SetShared(name string, offsets map[Partition]int64, done func(error)) {
	s.withGroup(name, true, func(h *hostedGroup, err error) {
		if err != nil {
			done(err)
			return
		}
		h.enqueue(queuedOp{fail: done, run: func() {
			err := h.checkProtocol(shareProtocol)
			if err == nil && !h.share.Idle() {
				err = ErrGroupNotEmpty
			}
			if err != nil || len(offsets) == 0 {
				done(err)
				return
			}
			h.shared = true
			states := map[Partition]NotedOffset{}
			for p, offset := range offsets {
				states[p] = NotedOffset{Offset: offset, Note: CommitNote{LeaderEpoch: -1, Version: max(h.committed[p].Note.Version+1, s.now().UnixNano())}}
			}
			h.storeOffsets(states, done)
		}})
	})
}

// requestShareState routes a ShareStateRequest to the group's coordinator.
func (s *Coordinator) requestShareState(q ShareStateRequest, done func(ShareStateResponse, error)) {
	s.callCoordinator(q.Group, func() { s.handleShareState(q, done) }, func(id uint64) Message { q.ID = id; return q }, func(m Message, err error) {
		r, _ := m.(ShareStateResponse)
		switch {
		case err == nil && r.Superseded:
			err = ErrSharedElsewhere
		case err == nil:
			err = fault.From(r.Code, r.Err)
		}
		done(r, err)
	})
}

// handleShareState executes a ShareStateRequest on the coordinator.
func (s *Coordinator) handleShareState(q ShareStateRequest, done func(ShareStateResponse, error)) {
	fail := func(err error) { done(ShareStateResponse{}, err) }
	s.withGroup(q.Group, true, func(h *hostedGroup, err error) {
		if err != nil {
			fail(err)
			return
		}
		h.enqueue(queuedOp{fail: fail, run: func() {
			r := ShareStateResponse{Version: -1}
			if at, ok := h.lookupOffset(q.Partition); ok {
				r.State, r.Version = at.NotedOffset, at.Note.Version
			}
			err := h.checkProtocol(shareProtocol)
			switch {
			case err != nil:
				fail(err)
			case q.Next == nil:
				done(r, nil)
			case q.Next.Note.Version == r.Version:
				done(r, nil) // this version is already stored, so the request is a retry and succeeds without a write
			case q.Was != r.Version:
				fail(ErrSharedElsewhere)
			default:
				h.storeOffsets(map[Partition]NotedOffset{q.Partition: *q.Next}, func(err error) { done(r, err) })
			}
		}})
	})
}

// groupOptions applies a group's overrides of the session timeout and heartbeat interval to opt. sessionSetting and
// intervalSetting are the names of those two settings.
func (s *Coordinator) groupOptions(name, sessionSetting, intervalSetting string, opt group.ConsumerOptions) group.ConsumerOptions {
	set := s.host.Image().GroupSettings(name)
	for key, to := range map[string]*time.Duration{sessionSetting: &opt.Session, intervalSetting: &opt.Interval} {
		if d, ok := set.Duration(key); ok {
			*to = d
		}
	}
	return opt
}
