package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// GroupsTopic holds the groups' states and committed offsets, as Kafka's __consumer_offsets does. The hash of a
// group's name selects a partition, and that partition's leader coordinates the group.
const GroupsTopic = "__groups"

// shard is the coordinator state for one partition of GroupsTopic in one leader epoch. It is accessed only on its event loop.
type shard struct {
	s     *Coordinator
	p     Partition
	epoch int32
	loop  schedule.Serial

	// firstConnection is the first one since this broker last unloaded the partition, or 0. A
	// producer may have left any earlier one while another shard served it.
	firstConnection Connection

	loaded    bool
	closeErr  error // why this partition was unloaded; nil while it is in use
	waiting   []func(*shard, error)
	loadTimer atomic.Pointer[schedule.Timer] // atomic, like replaying, because load runs outside the event loop
	replaying atomic.Bool
	groups    map[string]*hostedGroup
	producers map[string]*txnEntry // by transactional id
	// completed holds the serial number of the last completed transaction for each group and producer. It is used to
	// reject offset commits and markers that arrive after their transaction has ended.
	completed    map[groupProducer]int64
	compacting   bool
	size         logSize // size of the log: the last snapshot written plus all later records
	live         logSize // latest estimate of the log's size after compaction
	evicting     int     // number of evicted transactional IDs whose tombstones are still being written
	nextEviction time.Time
	leaderCheck  leaderCheck
}

func newShard(s *Coordinator, p Partition, epoch int32) *shard {
	sh := &shard{s: s, p: p, epoch: epoch, groups: map[string]*hostedGroup{}, producers: map[string]*txnEntry{}, completed: map[groupProducer]int64{}}
	sh.loop.Run = s.host.Run
	return sh
}

func (sh *shard) whenLoaded(f func(*shard, error)) {
	switch {
	case sh.closeErr != nil:
		f(nil, sh.closeErr)
	case !sh.loaded:
		sh.waiting = append(sh.waiting, f)
	default:
		f(sh, nil)
	}
}

// close unloads the coordinator state of this __groups partition, and fails all pending and later requests with err.
// The state must not be used again, because it may include changes that never reached the log.
func (sh *shard) close(err error) {
	if sh.closeErr != nil {
		return
	}
	sh.closeErr = err
	sh.s.shards.remove(sh)
	sh.s.timers.Stop(sh.loadTimer.Load())
	sh.releaseWaiting(nil, err)
	for _, name := range slices.Sorted(maps.Keys(sh.groups)) {
		sh.groups[name].close(err)
	}
	for _, id := range slices.Sorted(maps.Keys(sh.producers)) {
		sh.producers[id].close(err)
	}
}

// load replays the partition's log once the high watermark has reached logEnd. Loading earlier could show clients
// unreplicated state, which a failover might lose.
func (sh *shard) load(logStart, logEnd int64) {
	if logEnd == logStart {
		sh.loop.Do(func() { sh.restore(newStoredState()) })
		return
	}
	sh.startLoadTimer()
	sh.s.node.Watch(sh.p, logEnd-1, false, func() {
		sh.s.host.Work(func() {
			look, err := sh.s.node.PartitionState(sh.p)
			if err != nil || look.LeaderEpoch != sh.epoch || look.HighWatermark < logEnd {
				err = sh.s.shards.notCoordinator(sh.p, err)
			}
			var stored storedState
			if err == nil {
				sh.replaying.Store(true)
				stored, err = replayLog(sh.s.node.LocalRecords(sh.p))
			}
			sh.loop.Do(func() {
				switch {
				case sh.closeErr != nil:
				case err != nil:
					sh.close(sh.s.shards.onLoadError(sh.p, look.ISR, sh.s.host.Fail(fmt.Errorf("reading the groups in partition %s: %w", sh.p, err))))
				default:
					sh.restore(stored)
				}
			})
		})
	})
}

// ErrLoadTimeout means that this broker is the coordinator, but lacks the replicas to load its log.
var ErrLoadTimeout = fault.New(failure.Unavailable, 0,
	"timed out waiting for the ISR to replicate the group state")

// startLoadTimer limits how long requests wait for the shard to load. A replay in progress continues, because a log that
// takes longer than the timeout to read would otherwise never load.
func (sh *shard) startLoadTimer() {
	sh.loadTimer.Store(sh.s.after(sh.s.cfg.WriteTimeout, func() {
		sh.loop.Do(func() {
			switch {
			case sh.loaded || sh.closeErr != nil:
			case sh.replaying.Load():
				sh.startLoadTimer()
				sh.releaseWaiting(nil, sh.s.shards.notCoordinator(sh.p, nil))
			default:
				sh.close(fault.Unavailable("%w; try again", ErrLoadTimeout))
			}
		})
	}))
}

// releaseWaiting passes the loaded shard, or an error, to the requests that wait for it.
func (sh *shard) releaseWaiting(loaded *shard, err error) {
	waiting := sh.waiting
	sh.waiting = nil
	for _, f := range waiting {
		f(loaded, err)
	}
}

// restore installs the replayed groups and transactions, and runs the requests that were waiting for them.
func (sh *shard) restore(stored storedState) {
	for _, name := range slices.Sorted(maps.Keys(stored.groups)) {
		g := stored.groups[name]
		if g.state == nil && len(g.offsets) == 0 && len(g.pending) == 0 && g.classic == nil && g.consumer == nil {
			continue // the group was deleted
		}
		h := sh.ensureGroup(name)
		h.stored, h.committed, h.pending = true, sh.s.fillTopicIDs(g.offsets), g.pending
		h.lastActive = g.changedAt
		h.resumeMembers(g)
		if g.state == nil {
			continue
		}
		m, err := sh.s.cfg.RestoreGroup(g.state, nil, sh.s.now())
		if err != nil {
			sh.close(sh.s.host.Fail(fmt.Errorf("restoring the state of group %q: %w", name, err)))
			return
		}
		h.machine = m
		h.scheduleNative()
	}
	for _, id := range slices.Sorted(maps.Keys(stored.producers)) {
		sh.ensureTxn(id).enterState(stored.producers[id])
	}
	sh.loaded, sh.size = true, stored.size
	sh.s.timers.Stop(sh.loadTimer.Load())
	sh.purgeDeletedTopics()
	for _, name := range slices.Sorted(maps.Keys(sh.groups)) {
		h := sh.groups[name]
		h.logged = h.generations()
		sh.removeIfUnused(h)
	}
	if len(sh.groups)+len(stored.producers) > 0 {
		sh.s.logger.Info("coordinating groups", "broker", sh.s.cfg.ID, "partition", sh.p, "epoch", sh.epoch,
			"groups", len(sh.groups), "transactional producers", len(stored.producers))
	}
	sh.releaseWaiting(sh, nil)
}

// ensureGroup returns the named group, creating it if necessary.
func (sh *shard) ensureGroup(name string) *hostedGroup {
	h := sh.groups[name]
	if h == nil {
		h = &hostedGroup{
			sh: sh, membership: membershipQueue{opQueue: opQueue{sh: sh}}, name: name, machine: sh.s.cfg.NewGroup(name, nil),
			committed: map[Partition]committedOffset{}, pending: map[int64]map[Partition]committedOffset{}, replies: map[uint64]func(group.Reply){},
			consumer: group.NewConsumer(sh.s.cfg.Consumers), share: group.NewShare(),
			classic: group.NewClassic(sh.s.cfg.InitialRebalanceDelay), classicReplies: map[uint64]func(group.ClassicReply){},
		}
		h.onStored = func() { sh.removeIfUnused(h) }
		h.membership.onStored = h.onStored
		sh.groups[name] = h
	}
	return h
}

// maxGroups limits the groups in a partition of GroupsTopic. It is generous, because some applications use a new group name for every run.
const maxGroups = 100_000

// admitGroup returns the named group, creating it if necessary. It fails if that would exceed maxGroups.
func (sh *shard) admitGroup(name string) (*hostedGroup, error) {
	if sh.groups[name] == nil && len(sh.groups) >= maxGroups {
		sh.evictUnused()
	}
	if sh.groups[name] == nil && len(sh.groups) >= maxGroups {
		return nil, sh.s.host.Fail(group.ErrTooMany)
	}
	return sh.ensureGroup(name), nil
}

// isLeader reports whether this broker still leads the shard's partition of __groups, in the leader epoch in which the
// shard was loaded.
func (sh *shard) isLeader() bool {
	look, err := sh.s.node.PartitionState(sh.p)
	return err == nil && look.LeaderEpoch == sh.epoch
}

// append appends records to this partition of __groups, and fails if the leader epoch has changed. The callback runs
// on the partition's event loop when all in-sync replicas have the records.
func (sh *shard) append(records []record.Record, done func(base int64, err error)) {
	b, err := commitlog.NewBatch(record.V2, records, record.Encoding{Timestamp: sh.s.now()}, commitlog.Limits{
		MaxRecordBytes: 2 * maxMembership, MaxKeyBytes: 2 * maxMembership,
	})
	if err != nil {
		done(0, err)
		return
	}
	sh.size.add(records...)
	sh.s.node.Append(sh.p, replica.Quorum, sh.epoch, b, func(at commitlog.Appended, err error) {
		sh.loop.Do(func() { done(at.BaseOffset, err) })
	})
}
