// Package group coordinates one consumer group: it decides which member owns each partition.
//
// Before you begin: a member that was paused for a minute does not know that it was removed. How can the coordinator
// tell its commit from the new owner's? What must it therefore store before it hands out a generation?
package group

import (
	"time"

	"logbook/engine/vfs"
	"logbook/tutorials/track/judge"
)

// Coordinator coordinates a group that reads partitions 0 to n-1 of one topic. Its only clock is the now argument of
// each call.
type Coordinator struct{}

// Open opens a coordinator. Committed offsets survive a restart, and generations are never reused; members have to
// rejoin. A member is removed when more than session has passed since its last successful Join, Heartbeat or Commit.
//
// A restart may follow a power failure. A call that cannot store its change returns an error.
func Open(fsys vfs.FS, dir string, partitions int, session time.Duration) (*Coordinator, error) {
	panic(judge.YourTurn("write Open in group.go"))
}

// Join adds a member if it is new, and returns its current assignment. Every membership change starts a higher
// generation; a join by an existing member does not. The members' partition counts differ by at most one.
func (c *Coordinator) Join(now time.Time, member string) (generation int, partitions []int, err error) {
	panic(judge.YourTurn("write Join in group.go"))
}

// Heartbeat extends a member's session. It returns an error if the member is unknown or its generation is stale, and
// the member must then rejoin.
func (c *Coordinator) Heartbeat(now time.Time, member string, generation int) error {
	panic(judge.YourTurn("write Heartbeat in group.go"))
}

// Leave removes a member. It ignores unknown members.
func (c *Coordinator) Leave(now time.Time, member string) error {
	panic(judge.YourTurn("write Leave in group.go"))
}

// Commit stores the offset at which the partition's consumer resumes. It returns an error if the generation is stale
// or the member does not own the partition.
func (c *Coordinator) Commit(now time.Time, member string, generation, partition int, offset int64) error {
	panic(judge.YourTurn("write Commit in group.go"))
}

// Committed returns the committed offset of a partition; ok is false if there is none.
func (c *Coordinator) Committed(partition int) (offset int64, ok bool) {
	panic(judge.YourTurn("write Committed in group.go"))
}
