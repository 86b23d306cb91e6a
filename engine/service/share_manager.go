package service

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/replica"
)

// Share groups (KIP-932). The group coordinator manages membership, and each partition leader tracks which member has
// acquired which records. The leader persists its state as the group's committed offset: the first unfinished record,
// with the delivery state of later records as metadata.

// shareManager holds the share group state of the partitions that this broker leads.
type shareManager struct {
	s          *Service
	mu         sync.Mutex
	partitions map[Partition]map[string]*sharePartition // keyed by partition, then by group name
}

type shareKey struct {
	group string
	p     Partition
}

// withPartition runs f on a share partition's event loop, loading the share partition first if necessary. If fresh is
// true, an idle share partition is reloaded even if it is cached.
func (c *shareManager) withPartition(name string, p Partition, fresh bool, f func(*sharePartition, error)) {
	key := shareKey{name, p}
	c.mu.Lock()
	v := c.partitions[p][name]
	if v == nil {
		v = &sharePartition{shareKey: key, s: c.s, version: -1, watchers: map[*shareFetch]bool{}}
		v.loop.Run = c.s.runAsync
		if t := c.s.Image().Topic(p.Topic); t != nil {
			v.topic = t.ID
		}
		if c.partitions[p] == nil {
			c.partitions[p] = map[string]*sharePartition{}
		}
		c.partitions[p][name] = v
	}
	c.mu.Unlock()
	v.loop.Do(func() {
		if fresh && v.closeErr == nil && v.isIdle() {
			v.close(coordinator.ErrSharedElsewhere)
		}
		switch {
		case errors.Is(v.closeErr, coordinator.ErrSharedElsewhere):
			c.withPartition(name, p, false, f)
		case v.closeErr != nil:
			f(nil, v.closeErr)
		case v.ready.Load():
			f(v, nil)
		default:
			v.waiting = append(v.waiting, f)
			v.load()
		}
	})
}

// find returns the share partition, which may still be loading, or nil.
func (c *shareManager) find(name string, p Partition) *sharePartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.partitions[p][name]
}

// ifLoaded runs f on the share partition's event loop if the partition is loaded.
func (c *shareManager) ifLoaded(name string, p Partition, f func(*sharePartition)) {
	if v := c.find(name, p); v != nil {
		v.loop.Do(func() {
			if v.closeErr == nil && v.ready.Load() {
				f(v)
			}
		})
	}
}

// isLoaded reports whether the share partition can be used without contacting the coordinator.
func (c *shareManager) isLoaded(name string, p Partition) bool {
	v := c.find(name, p)
	return v != nil && v.ready.Load()
}

func (c *shareManager) unwatch(f *shareFetch, p Partition) {
	c.ifLoaded(f.q.Group, p, func(v *sharePartition) { delete(v.watchers, f) })
}

// onAssignment closes the share state of p if this broker no longer leads it.
func (c *shareManager) onAssignment(p Partition, a replica.Assignment) {
	if a.Leader != c.s.cfg.ID {
		c.closePartitions(c.forPartition(p), &failure.Error{
			Code: failure.NotLeader, Leader: int32(a.Leader), LeaderEpoch: a.LeaderEpoch, Message: "another broker leads the partition",
		})
	}
}

// forPartition returns the state of every share group that reads p.
func (c *shareManager) forPartition(p Partition) []*sharePartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.partitions[p]))
}

func (c *shareManager) closeMatching(match func(*sharePartition) bool, err error) {
	c.mu.Lock()
	var over []*sharePartition
	for _, of := range c.partitions {
		for _, v := range of {
			if match(v) {
				over = append(over, v)
			}
		}
	}
	c.mu.Unlock()
	c.closePartitions(over, err)
}

func (c *shareManager) closePartitions(views []*sharePartition, err error) {
	for _, v := range views {
		v.loop.Do(func() { v.close(err) })
	}
}

// closeDeletedTopics closes the share partitions of deleted topics.
func (c *shareManager) closeDeletedTopics() {
	image := c.s.Image()
	c.closeMatching(func(v *sharePartition) bool {
		t := image.Topic(v.p.Topic)
		return t == nil || t.ID != v.topic
	}, coordinator.ErrSharedElsewhere)
}
