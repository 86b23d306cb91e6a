package coordinator

import (
	"maps"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/schedule"
)

// hostedGroup is the coordinator's in-memory state of one group, with a state machine for each protocol.
type hostedGroup struct {
	opQueue
	name      string
	machine   groupMachine
	committed map[Partition]committedOffset
	storing   map[Partition]committedOffset // offsets whose write is in flight
	stored    bool                          // __groups has records of this group
	// pending holds the offsets committed in open transactions, by producer ID.
	pending map[int64]map[Partition]committedOffset

	logged generations // the group's generations as of the last rebalance log message; prevents duplicate messages

	nextID  uint64
	replies map[uint64]groupReply

	membership     membershipQueue
	classic        *group.Classic // state of the classic protocol
	classicReplies map[uint64]func(group.ClassicReply)
	classicTimer   *schedule.Timer
	consumer       *group.Consumer // state of the KIP-848 protocol
	consumerTimer  *schedule.Timer
	share          *group.Share // state of the share protocol
	shareTimer     *schedule.Timer
	shared         bool            // the group is a share group, even if it currently has no members or offsets
	lastActive     time.Time       // when the group last had members, for offset expiry
	emptyTimer     *schedule.Timer // removes the group after it has been empty for emptyGroupRetention
	timer          *schedule.Timer
	due            time.Time
}

// close fails all pending requests and stops the timers.
func (h *hostedGroup) close(err error) {
	for _, id := range slices.Sorted(maps.Keys(h.replies)) {
		h.reply(groupOutcome{ID: id, Err: err})
	}
	h.failAll(err)
	h.membership.failAll(err)
	h.deliverClassic(h.classic.End(err), nil)
	h.stopTimers()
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
