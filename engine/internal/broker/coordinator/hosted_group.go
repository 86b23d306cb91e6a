package coordinator

import (
	"maps"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
)

// hostedGroup is the coordinator's in-memory state of one group, with a state machine for each protocol.
type hostedGroup struct {
	opQueue
	name      string
	machine   group.Machine
	committed map[Partition]committedOffset
	storing   map[Partition]committedOffset // offsets whose write is in flight
	stored    bool                          // __groups has records of this group
	// pending holds the offsets committed in open transactions, by producer ID.
	pending map[int64]map[Partition]committedOffset

	logged generations // the group's generations as of the last rebalance log message; prevents duplicate messages

	nextID  uint64
	replies map[uint64]func(group.Reply)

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
		h.reply(group.Reply{ID: id, Err: err})
	}
	h.failAll(err)
	h.membership.failAll(err)
	h.deliverClassic(h.classic.End(err), nil)
	h.stopTimers()
}

// withGroup looks up a group, or creates it if createIfMissing is set, and calls f with it on the group's event loop.
func (s *Coordinator) withGroup(name string, createIfMissing bool, f func(h *hostedGroup, err error)) {
	s.shards.withGroupShard(name, s.groupCallback(name, createIfMissing, f))
}

// enqueueInGroup calls f with the named group, after the group's earlier requests have completed. It
// creates a missing group.
func (s *Coordinator) enqueueInGroup(name string, fail func(error), f func(h *hostedGroup)) {
	s.withGroup(name, true, func(h *hostedGroup, err error) {
		if err != nil {
			fail(err)
			return
		}
		h.enqueue(queuedOp{fail: fail, run: func() { f(h) }})
	})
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

// writeRecords appends a group's records to __groups. On success, it marks the group as stored.
func (h *hostedGroup) writeRecords(records []record.Record, done func(error)) {
	h.persist(records, func(err error) {
		h.stored = h.stored || err == nil
		done(err)
	})
}

// writeTombstones deletes group state from memory, and then appends the tombstones to the log. The order matters:
// compaction writes the in-memory state to the log, and could otherwise restore what the tombstones deleted.
func (h *hostedGroup) writeTombstones(records []record.Record, done func(error), removeFromMemory func()) {
	removeFromMemory()
	h.writeRecords(records, done)
}

// resetTimer replaces *t with a timer that runs fn at the deadline. A zero deadline only stops the old timer.
func (h *hostedGroup) resetTimer(t **schedule.Timer, deadline time.Time, fn func()) {
	h.sh.s.timers.Stop(*t)
	*t = nil
	if deadline.IsZero() || h.sh.closeErr != nil {
		return
	}
	*t = h.sh.s.timers.Set(deadline, func() {
		h.sh.loop.Do(func() {
			h.membership.enqueue(queuedOp{fail: func(error) {}, run: func() {
				fn()
				h.sh.removeIfUnused(h)
			}})
		})
	})
}

func (h *hostedGroup) stopTimers() {
	for _, t := range []*schedule.Timer{h.timer, h.classicTimer, h.consumerTimer, h.shareTimer, h.emptyTimer} {
		h.sh.s.timers.Stop(t)
	}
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
