package coordinator

import (
	"time"

	"logbook/engine/group"
)

// emptyGroupRetention is how long a group without members or offsets stays visible to admin tools.
const emptyGroupRetention = 10 * time.Minute

// isUnused reports whether the group has no members, offsets or pending operations.
func (h *hostedGroup) isUnused() bool {
	return !h.isBusy() && h.machine.State() == group.Empty && len(h.committed) == 0 && len(h.pending) == 0 && !h.hasKafkaMembers()
}

// isBusy reports whether an operation is queued or a write is in flight.
func (h *hostedGroup) isBusy() bool {
	return h.busy || h.membership.busy || len(h.queue)+len(h.membership.queue) > 0
}

// hadMembers reports whether the group has ever started a generation.
func (h *hostedGroup) hadMembers() bool {
	return h.machine.Generation() > 0 || h.classic.Generation() > 0 || h.consumer.Epoch() > 0 || h.share.Epoch() > 0
}

// removeIfUnused removes a group once it has been unused for emptyGroupRetention. An unused group that never had
// members or stored state is removed immediately.
func (sh *shard) removeIfUnused(h *hostedGroup) {
	switch {
	case sh.closeErr != nil || sh.groups[h.name] != h || !h.isUnused():
	case !h.stored && !h.hadMembers():
		sh.unloadGroup(h)
	case h.emptyTimer == nil:
		h.emptyTimer = sh.s.timers.Set(sh.s.now().Add(emptyGroupRetention), func() {
			sh.loop.Do(func() {
				h.emptyTimer = nil
				if sh.closeErr != nil || sh.groups[h.name] != h || !h.isUnused() {
					return
				}
				if h.stored {
					h.remove(func(error) {})
				} else {
					sh.unloadGroup(h)
				}
			})
		})
	}
}

func (sh *shard) unloadGroup(h *hostedGroup) {
	h.stopTimers()
	delete(sh.groups, h.name)
}

// evictUnused removes unused groups that have no stored state, without waiting for emptyGroupRetention.
func (sh *shard) evictUnused() {
	for _, h := range sh.groups {
		if !h.stored && h.isUnused() {
			sh.unloadGroup(h)
		}
	}
}
