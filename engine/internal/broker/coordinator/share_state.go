package coordinator

import (
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// This file persists the delivery state of share partitions on behalf of their leaders.

// ErrSharedElsewhere means that a share partition's persisted state was changed concurrently. The partition leader must reload it.
var ErrSharedElsewhere = fault.New(failure.Unavailable, fault.InvalidRecordState,
	"service: the share group's delivery state was changed by another broker; try again")

// SetShared sets a share group's start offsets, as AlterShareGroupOffsets does. The group must have no members.
//
// Errors: ErrGroupNotEmpty, ErrOtherProtocol, NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) SetShared(name string, offsets map[Partition]int64, done func(error)) {
	s.enqueueInGroup(name, done, func(h *hostedGroup) {
		err := h.checkProtocol(shareProtocol)
		if err == nil && !h.share.Idle() {
			err = ErrGroupNotEmpty
		}
		if err != nil || len(offsets) == 0 {
			done(err)
			return
		}
		h.shared = true
		states := map[Partition]OffsetAndMetadata{}
		for p, offset := range offsets {
			states[p] = OffsetAndMetadata{Offset: offset, Note: OffsetMetadata{LeaderEpoch: -1, Version: max(h.committed[p].Note.Version+1, s.now().UnixNano())}}
		}
		h.storeOffsets(states, done)
	})
}

// SharedState asks a share group's coordinator to read or write the group's delivery state for one partition
// (KIP-932).
func (s *Coordinator) SharedState(q ShareStateRequest, done func(ShareStateResponse, error)) {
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
	s.enqueueInGroup(q.Group, fail, func(h *hostedGroup) {
		r := ShareStateResponse{Version: -1}
		if at, ok := h.lookupOffset(q.Partition); ok {
			r.State, r.Version = at.OffsetAndMetadata, at.Note.Version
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
			h.storeOffsets(map[Partition]OffsetAndMetadata{q.Partition: *q.Next}, func(err error) { done(r, err) })
		}
	})
}
