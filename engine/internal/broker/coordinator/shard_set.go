package coordinator

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
)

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

// Assigned unloads the state of a partition of GroupsTopic if its leader or epoch has changed. Pending requests fail,
// so that clients look up the coordinator again.
func (s *Coordinator) Assigned(p Partition, a replica.Assignment) {
	c := s.shards
	c.mu.Lock()
	sh := c.byPartition[p]
	stale := sh != nil && (a.Leader != s.cfg.ID || a.LeaderEpoch != sh.epoch)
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
	look, err := c.s.node.PartitionState(p)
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

// ledPartitions returns the partitions of GroupsTopic that this broker leads.
func (c *shardSet) ledPartitions() []Partition {
	var out []Partition
	t := c.s.host.Image().Topic(GroupsTopic)
	if t == nil {
		return nil
	}
	for i := range t.Partitions {
		p := Partition{Topic: GroupsTopic, ID: i}
		if _, err := c.s.node.PartitionState(p); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// collect calls read with each shard that this broker leads, and joins the results. An error means
// that they are incomplete, or that another partition has no coordinator.
func collect[T any](c *shardSet, read func(*shard) []T, done func([]T, error)) {
	unready := cmp.Or(c.s.host.CheckCurrent(), c.s.GroupsReady())
	schedule.Gather(c.ledPartitions(), func(p Partition, answer func([]T, error)) {
		c.withShard(p, func(sh *shard, err error) {
			if err != nil {
				answer(nil, err)
				return
			}
			answer(read(sh), nil)
		})
	}, func(lists [][]T, errs []error) { done(slices.Concat(lists...), cmp.Or(unready, cmp.Or(errs...))) })
}

// LoadAll loads each partition of __groups that this broker leads, without waiting for a request. Loading starts the
// transaction timeouts, so that an abandoned transaction cannot block read_committed consumers forever after a
// failover.
func (s *Coordinator) LoadAll() { s.shards.forEachLed(func(*shard) {}) }

// forEachLed calls f with each shard that this broker leads, on the shard's event loop. It skips a
// shard that fails to load; the next maintenance pass tries that again.
func (c *shardSet) forEachLed(f func(*shard)) {
	for _, p := range c.ledPartitions() {
		c.withShard(p, func(sh *shard, err error) {
			if err == nil {
				f(sh)
			}
		})
	}
}

// onLoadError returns the error to send to clients when the coordinator cannot load partition p. Log corruption
// becomes a retriable error if another in-sync replica can take over. Otherwise the corruption error is returned as
// is, and remembered for later requests.
func (c *shardSet) onLoadError(p Partition, inSync int, err error) error {
	if e, ok := errors.AsType[*failure.Error](err); !ok || e.Code != failure.Damaged {
		return err
	}
	if inSync > 1 {
		return fault.Unavailable("the group log is corrupt on this broker, and another broker will take over: %v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corrupt[p] = err
	return err
}

// loadError returns the corruption error from the last attempt to load p, if any.
func (c *shardSet) loadError(p Partition) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.corrupt[p]
}
