package coordinator

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// GroupsTopic holds the groups' states and committed offsets, as Kafka's __consumer_offsets does. The hash of a
// group's name selects a partition, and that partition's leader coordinates the group.
const GroupsTopic = "__groups"

// groupPartition returns the partition of GroupsTopic that a group belongs to.
func (s *Coordinator) groupPartition(name string) Partition {
	n := s.cfg.GroupPartitions
	if t := s.host.Image().Topic(GroupsTopic); t != nil {
		n = len(t.Partitions)
	}
	h := fnv.New32a()
	h.Write([]byte(name))
	return Partition{Topic: GroupsTopic, ID: int(h.Sum32() % uint32(n))}
}

// CheckGroup validates a group name.
func CheckGroup(name string) error {
	if err := group.CheckName(name); err != nil {
		return &failure.Error{Code: failure.BadRequest, Message: err.Error(), Err: err}
	}
	return nil
}

// checkGroupOrEmpty validates a group name, which may be empty. Java clients up to 2.1 commit offsets under the empty
// name if the application assigns partitions manually and sets no group ID.
func checkGroupOrEmpty(name string) error {
	if name == "" {
		return nil
	}
	return CheckGroup(name)
}

// shardSet holds this broker's coordinator shards. A shard is the in-memory state of one partition of __groups (the
// equivalent of __consumer_offsets) that this broker leads.
type shardSet struct {
	s *Coordinator

	mu          sync.Mutex
	byPartition map[Partition]*shard
	corrupt     map[Partition]error      // corruption found by the last attempt to load each partition
	unloadedAt  map[Partition]Connection // the next connection when each partition was last unloaded
}

func newShardSet(s *Coordinator) *shardSet {
	return &shardSet{
		s: s, byPartition: map[Partition]*shard{}, corrupt: map[Partition]error{},
		unloadedAt: map[Partition]Connection{},
	}
}

// onAssignment unloads a partition's coordinator state if its leader or epoch has changed. Pending requests fail, so
// that clients look up the coordinator again.
func (c *shardSet) onAssignment(p Partition, a replica.Assignment) {
	c.mu.Lock()
	sh := c.byPartition[p]
	stale := sh != nil && (a.Leader != c.s.cfg.ID || a.LeaderEpoch != sh.epoch)
	if stale {
		c.forget(p)
	}
	c.mu.Unlock()
	if stale {
		sh.loop.Do(func() { sh.close(c.notCoordinator(p, nil)) })
	}
}

func (c *shardSet) close(err error) {
	c.mu.Lock()
	shards := c.byPartition
	c.byPartition = map[Partition]*shard{}
	c.mu.Unlock()
	for _, sh := range shards {
		sh.loop.Do(func() { sh.close(err) })
	}
}

// remove forgets a closed coordinator shard, so that the next request reloads its partition from the log.
func (c *shardSet) remove(sh *shard) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byPartition[sh.p] == sh {
		c.forget(sh.p)
	}
}

// forget drops a partition's shard. c.mu must be held.
func (c *shardSet) forget(p Partition) {
	delete(c.byPartition, p)
	c.unloadedAt[p] = c.s.NewConnection()
}

// withGroupShard calls f with the state of the __groups partition that holds the named group. f runs on that
// partition's event loop once it is loaded, or gets an error if this broker is not the coordinator.
func (c *shardSet) withGroupShard(name string, f func(*shard, error)) {
	c.withNamed(name, CheckGroup, f)
}

// withOffsetsShard calls f with the coordinator shard that holds a group's committed offsets. The group name may be
// empty, because old Kafka clients commit offsets without a group ID.
func (c *shardSet) withOffsetsShard(name string, f func(*shard, error)) {
	c.withNamed(name, checkGroupOrEmpty, f)
}

func (c *shardSet) withNamed(name string, check func(string) error, f func(*shard, error)) {
	if err := check(name); err != nil {
		f(nil, c.s.host.Fail(err))
		return
	}
	c.withShard(c.s.groupPartition(name), f)
}

func (c *shardSet) withShard(p Partition, f func(*shard, error)) {
	look, err := c.s.node.Look(p)
	if err == nil {
		err = c.s.host.Leased(p) // if the leadership lease has expired, another broker may be the coordinator
	}
	if err != nil {
		f(nil, c.notCoordinator(p, err))
		return
	}
	c.mu.Lock()
	sh, old := c.byPartition[p], (*shard)(nil)
	if sh != nil && sh.epoch != look.LeaderEpoch {
		sh, old = nil, sh
		c.forget(p)
	}
	fresh := sh == nil
	if fresh {
		sh = newShard(c.s, p, look.LeaderEpoch)
		sh.firstConnection = c.unloadedAt[p]
		c.byPartition[p] = sh
		delete(c.corrupt, p)
	}
	c.mu.Unlock()
	if fresh {
		sh.load(look.LogStartOffset, look.LogEndOffset)
	}
	if old != nil {
		old.loop.Do(func() { old.close(c.notCoordinator(p, nil)) })
	}
	sh.loop.Do(func() { sh.whenLoaded(f) })
}

// notCoordinator returns the error for a request that this broker cannot serve as coordinator. The code is
// NotCoordinator if another broker leads the __groups partition p, and Unavailable otherwise.
func (c *shardSet) notCoordinator(p Partition, err error) error {
	a, ok := c.s.host.Image().Assignment(p)
	if !ok {
		return fault.Unavailable("the internal groups topic does not exist yet; look up the coordinator again")
	}
	if a.Leader == c.s.cfg.ID || a.Leader == replica.None {
		if err == nil {
			return fault.Unavailable("the group coordinator is still loading; try again")
		}
		return fault.Unavailable("the group's coordinator is not ready: %w", err)
	}
	return &failure.Error{Code: failure.NotCoordinator, Leader: int32(a.Leader), LeaderEpoch: a.LeaderEpoch, Message: "another broker coordinates the group"}
}

// findCoordinator looks up the broker that coordinates a group or transactional ID, and passes it to done. It creates
// the internal __groups topic if necessary.
func (c *shardSet) findCoordinator(name string, check func(string) error, done func(BrokerID, error)) {
	if err := check(name); err != nil {
		done(replica.None, c.s.host.Fail(err))
		return
	}
	found := func() {
		a, ok := c.s.host.Image().Assignment(c.s.groupPartition(name))
		if !ok || a.Leader == replica.None {
			done(replica.None, fault.Unavailable("the group has no coordinator at the moment"))
			return
		}
		done(a.Leader, nil)
	}
	if c.s.host.Image().Topic(GroupsTopic) != nil {
		found()
		return
	}
	spec := controller.TopicSpec{Name: GroupsTopic, Partitions: c.s.cfg.GroupPartitions}
	c.s.host.MakeTopic(spec, func(err error) {
		switch {
		case err == nil || fault.Is[*topic.ExistsError](err):
			found()
		case fault.Is[*failure.Error](err) && err.(*failure.Error).Code == failure.NotCoordinator:
			done(replica.None, err)
		default:
			done(replica.None, fault.Unavailable("cannot create the internal groups topic yet: %w", err))
		}
	})
}

// ledPartitions returns the partitions of GroupsTopic that this broker leads.
func (c *shardSet) ledPartitions() []Partition {
	var out []Partition
	t := c.s.host.Image().Topic(GroupsTopic)
	if t == nil {
		return nil
	}
	for i := range t.Partitions {
		p := Partition{Topic: GroupsTopic, ID: i}
		if _, err := c.s.node.Look(p); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// collect calls read with each shard that this broker leads, and joins the results. An error means
// that they are incomplete, or that another partition has no coordinator.
func collect[T any](c *shardSet, read func(*shard) []T, done func([]T, error)) {
	unready := cmp.Or(c.s.host.CheckCurrent(), c.s.GroupsReady())
	led := c.ledPartitions()
	lists, errs := make([][]T, len(led)), make([]error, len(led))

	latch := schedule.NewLatch(len(led) + 1)
	finish := func() { done(slices.Concat(lists...), cmp.Or(unready, cmp.Or(errs...))) }
	for i, p := range led {
		c.withShard(p, func(sh *shard, err error) {
			errs[i] = err
			if err == nil {
				lists[i] = read(sh)
			}
			latch.CountDown(finish)
		})
	}
	latch.CountDown(finish)
}

// listNames returns the sorted names of the groups that this broker coordinates. It omits the group whose name is "",
// which old Kafka clients use. An error means that the list is incomplete.
func (c *shardSet) listNames(done func([]string, error)) {
	collect(c, func(sh *shard) []string {
		return slices.DeleteFunc(slices.Collect(maps.Keys(sh.groups)), func(name string) bool { return name == "" })
	}, func(names []string, err error) {
		slices.Sort(names)
		done(names, err)
	})
}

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
			look, err := sh.s.node.Look(sh.p)
			if err != nil || look.LeaderEpoch != sh.epoch || look.HighWatermark < logEnd {
				err = sh.s.shards.notCoordinator(sh.p, err)
			}
			var stored storedState
			if err == nil {
				sh.replaying.Store(true)
				stored, err = replayLog(sh.s.node.Own(sh.p))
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
	if len(stored.groups)+len(stored.producers) > 0 {
		sh.s.logger.Info("coordinating groups", "broker", sh.s.cfg.ID, "partition", sh.p, "epoch", sh.epoch,
			"groups", len(stored.groups), "transactional producers", len(stored.producers))
	}
	sh.releaseWaiting(sh, nil)
}

// ensureGroup returns the named group, creating it if necessary.
func (sh *shard) ensureGroup(name string) *hostedGroup {
	h := sh.groups[name]
	if h == nil {
		h = &hostedGroup{
			opQueue: opQueue{sh: sh}, membership: membershipQueue{opQueue: opQueue{sh: sh}}, name: name, machine: sh.s.cfg.NewGroup(name, nil),
			committed: map[Partition]committedOffset{}, pending: map[int64]map[Partition]committedOffset{}, replies: map[uint64]groupReply{},
			consumer: group.NewConsumer(sh.s.cfg.Consumers), share: group.NewShare(),
			classic: group.NewClassic(sh.s.cfg.InitialRebalanceDelay), classicReplies: map[uint64]func(group.ClassicReply){},
		}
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
