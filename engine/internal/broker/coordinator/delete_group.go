package coordinator

import (
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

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
