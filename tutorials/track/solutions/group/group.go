// Package group is the reference solution for build step 07.
package group

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/consumer"
	"logbook/engine/vfs"
	"logbook/tutorials/track/solutions/offsets"
)

// Coordinator is the coordinator of a group that reads the partitions 0 to n-1 of one topic.
type Coordinator struct {
	store      *offsets.Store
	partitions int
	session    time.Duration
	generation int64
	members    []string // sorted
	seen       map[string]time.Time
}

// generationKey stores the generation in the offset store, as the offset of a reserved consumer.
var generationKey = consumer.OffsetKey{Consumer: "coordinator", Topic: "generation"}

func offsetKey(partition int) consumer.OffsetKey {
	return consumer.OffsetKey{Consumer: "group", Topic: "topic", Partition: partition}
}

// Open opens a coordinator.
func Open(fsys vfs.FS, dir string, partitions int, session time.Duration) (*Coordinator, error) {
	store, err := offsets.Open(fsys, dir)
	if err != nil {
		return nil, err
	}
	c := &Coordinator{store: store, partitions: partitions, session: session, seen: map[string]time.Time{}}
	if c.generation, _, err = store.Committed(generationKey); err != nil {
		return nil, err
	}
	return c, nil
}

// bumpGeneration starts a new generation. The number is stored before any member sees it; otherwise a restart could
// reuse it and accept a stale member.
func (c *Coordinator) bumpGeneration() error {
	if err := c.store.Commit(generationKey, c.generation+1); err != nil {
		return err
	}
	c.generation++
	return nil
}

// remove starts the generation first. If that fails, the member keeps its partitions, which would
// otherwise have two owners in one generation.
func (c *Coordinator) remove(member string) error {
	if err := c.bumpGeneration(); err != nil {
		return err
	}

	delete(c.seen, member)
	c.members = slices.DeleteFunc(c.members, func(m string) bool { return m == member })
	return nil
}

// expire removes the members whose sessions have timed out.
func (c *Coordinator) expire(now time.Time) error {
	for _, m := range slices.Clone(c.members) {
		if now.Sub(c.seen[m]) > c.session {
			if err := c.remove(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// Join adds a member if it is new, and returns its current assignment.
func (c *Coordinator) Join(now time.Time, member string) (generation int, partitions []int, err error) {
	if err := c.expire(now); err != nil {
		return 0, nil, err
	}
	if _, there := c.seen[member]; !there {
		if err := c.bumpGeneration(); err != nil {
			return 0, nil, err
		}
		c.members = append(c.members, member)
		slices.Sort(c.members)
	}
	c.seen[member] = now
	return int(c.generation), c.owned(member), nil
}

// owned returns a member's partitions under round-robin assignment.
func (c *Coordinator) owned(member string) (out []int) {
	i := slices.Index(c.members, member)
	for p := range c.partitions {
		if p%len(c.members) == i {
			out = append(out, p)
		}
	}
	return out
}

// check rejects unknown members and stale generations.
func (c *Coordinator) check(now time.Time, member string, generation int) error {
	if err := c.expire(now); err != nil {
		return err
	}
	if _, there := c.seen[member]; !there {
		return fmt.Errorf("unknown member %s; join the group first", member)
	}
	if int64(generation) != c.generation {
		return fmt.Errorf("generation %d is stale, the current one is %d; rejoin the group", generation, c.generation)
	}
	return nil
}

// Heartbeat extends a member's session.
func (c *Coordinator) Heartbeat(now time.Time, member string, generation int) error {
	if err := c.check(now, member, generation); err != nil {
		return err
	}
	c.seen[member] = now
	return nil
}

// Leave removes a member. It ignores unknown members.
func (c *Coordinator) Leave(now time.Time, member string) error {
	if err := c.expire(now); err != nil {
		return err
	}
	if _, there := c.seen[member]; !there {
		return nil
	}
	return c.remove(member)
}

// Commit stores the offset at which the partition's consumer resumes.
func (c *Coordinator) Commit(now time.Time, member string, generation, partition int, offset int64) error {
	if err := c.check(now, member, generation); err != nil {
		return err
	}
	if !slices.Contains(c.owned(member), partition) {
		return fmt.Errorf("partition %d is not assigned to %s", partition, member)
	}
	if err := c.store.Commit(offsetKey(partition), offset); err != nil {
		return err
	}
	c.seen[member] = now
	return nil
}

// Committed returns the committed offset of a partition.
func (c *Coordinator) Committed(partition int) (offset int64, ok bool) {
	offset, ok, err := c.store.Committed(offsetKey(partition))
	return offset, ok && err == nil
}
