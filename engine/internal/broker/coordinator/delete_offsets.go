package coordinator

import (
	"slices"

	"logbook/engine/group"
	"logbook/engine/record"
)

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

// deleteOffsets deletes the committed offsets for which match returns true.
func (h *hostedGroup) deleteOffsets(match func(Partition, committedOffset) bool) {
	var stale []Partition
	for p, at := range h.committed {
		if match(p, at) {
			stale = append(stale, p)
		}
	}
	if len(stale) == 0 {
		return
	}
	slices.SortFunc(stale, Partition.Compare)
	var records []record.Record
	for _, p := range stale {
		records = append(records, offsetTombstone(h.name, p))
	}
	h.writeTombstones(records, func(error) { h.sh.removeIfUnused(h) }, func() {
		for _, p := range stale {
			delete(h.committed, p)
		}
	})
}
