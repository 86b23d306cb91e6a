package stage

import (
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/node"
)

// groupsPartition holds the commits of every group, since the stage's groups topic has one partition.
var groupsPartition = Partition{Topic: coordinator.GroupsTopic}

// committedLogs follows how far each partition and each group has committed. During an outage no
// broker can be asked, and a restarted one has forgotten.
type committedLogs struct {
	ends    map[Partition]committedEnd
	touched []replicaID // the replicas that have done something in the current step

	offsets  map[groupPartition]int64
	readUpTo int64 // the offset in groupsPartition below which offsets has every commit
}

// committedEnd is the last high watermark that a leader could show to consumers.
type committedEnd struct {
	leader BrokerID
	epoch  int32
	offset int64
}

type replicaID struct {
	broker    BrokerID
	partition Partition
}

type groupPartition struct {
	group     string
	partition Partition
}

// observe receives the events of every replica. It must not call a broker.
func (s *Stage) observe(e node.Event) {
	if !s.isUnwatched {
		s.records.Observe(e)
	}

	c, id := &s.committed, replicaID{e.Broker, e.Partition}
	if n := len(c.touched); n == 0 || c.touched[n-1] != id {
		c.touched = append(c.touched, id)
	}
}

// noteCommittedEnds looks at the replicas whose high watermarks may have moved.
func (s *Stage) noteCommittedEnds() {
	for _, id := range s.committed.touched {
		s.noteCommittedEnd(s.broker(id.broker), id.partition)
	}
	s.committed.touched = s.committed.touched[:0]
}

func (s *Stage) noteCommittedEnd(b *broker, p Partition) {
	if a, _ := b.service.Image().Assignment(p); !b.up || a.Leader != b.id {
		return
	}

	look, err := b.service.PartitionState(p)
	if err == nil && look.Settled && look.LeaderEpoch >= s.committed.ends[p].epoch {
		s.committed.ends[p] = committedEnd{b.id, look.LeaderEpoch, look.HighWatermark}
	}
}

// committedEnd returns the offset up to which consumers can read p, or could before an outage.
func (s *Stage) committedEnd(p Partition) committedEnd {
	if s.readable(p) {
		delete(s.committed.ends, p) // the epochs of a topic that was created again start over
	}
	for _, b := range s.brokers {
		s.noteCommittedEnd(b, p)
	}
	return s.committed.ends[p]
}

// readCommits brings the groups' offsets up to date. It reads the coordinator's log instead of
// sending a request, so it does not change the run. It must be called before a broker stops.
func (s *Stage) readCommits() {
	c, end := &s.committed, s.committedEnd(groupsPartition)
	if end.offset < c.readUpTo { // the log has lost commits
		c.readUpTo = 0
		clear(c.offsets)
	}
	if end.offset == c.readUpTo {
		return
	}

	for r, err := range s.Service(end.leader).LocalRecordsFrom(groupsPartition, c.readUpTo) {
		if err != nil {
			return // the replica has moved or failed, and the next leader has the same commits
		}
		if r.Offset >= end.offset {
			break
		}
		if commit, ok := coordinator.StoredCommitOf(r); ok {
			c.offsets[groupPartition{commit.Group, commit.Partition}] = commit.Offset
		}
	}
	c.readUpTo = end.offset
}

func (s *Stage) committedOffset(group string, p Partition) int64 {
	s.readCommits()
	return s.committed.offsets[groupPartition{group, p}]
}

// Lag returns the number of committed records in a partition that the group has not committed.
// During an outage, it counts from the last high watermark and the last commit.
func (g *Group) Lag(p Partition) float64 {
	s := g.stage()
	s.checkPartition(p)
	return float64(max(0, s.committedEnd(p).offset-s.committedOffset(g.client().Name(), p)))
}

// TotalLag returns the sum of [Group.Lag] over the partitions of the group's topic.
func (g *Group) TotalLag() (total float64) {
	for _, p := range g.stage().partitions(g.client().Topic()) {
		total += g.Lag(p)
	}
	return total
}
