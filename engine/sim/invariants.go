package sim

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"logbook/engine/check"
	"logbook/engine/commitlog"
	"logbook/engine/topic"
)

// checker verifies the cluster's invariants, such as no loss of acknowledged records, during and after a simulation.
type checker struct {
	w     *world
	found []string
	seen  map[string]bool
	parts map[topic.Partition]*history

	generation   int32                                // the newest group generation that any member has joined
	owners       map[int32]map[topic.Partition]string // the member assigned to each partition, by generation
	committed    map[topic.Partition]int64            // acknowledged offset commits
	lastCommitAt time.Time
}

// history holds the operations on one partition.
type history struct {
	*check.History
	leaders map[int32]int // the leader's broker ID, by leader epoch
	latest  time.Time     // when a write was last acknowledged
}

func newChecker(w *world) *checker {
	c := &checker{
		w: w, seen: map[string]bool{}, parts: map[topic.Partition]*history{},
		owners: map[int32]map[topic.Partition]string{}, committed: map[topic.Partition]int64{},
	}
	for _, p := range parts {
		c.parts[p] = &history{History: check.NewHistory(p.String(), func(violation string) { c.violation("%s", violation) }), leaders: map[int32]int{}}
	}
	return c
}

func (c *checker) violation(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if kind, _, _ := strings.Cut(text, ":"); c.seen[kind] {
		return // this kind of violation has already been reported
	} else {
		c.seen[kind] = true
	}
	c.found = append(c.found, text)
	c.w.tracef("VIOLATION: %s", text)
	c.w.draw.violation(text)
	c.w.recorder.event("violation", 0, nil, "%s", text)
}

// checkLeader checks that a leader epoch has only one leader.
func (c *checker) checkLeader(p topic.Partition, broker int, epoch int32) {
	h := c.parts[p]
	if other, ok := h.leaders[epoch]; ok && other != broker {
		c.violation("two leaders in one epoch: brokers %d and %d in epoch %d of %s", other, broker, epoch, p)
	}
	h.leaders[epoch] = broker
}

func (c *checker) recordCall(x *write) { c.parts[x.p].Called(x.producer, x.value, c.since(x.call)) }

// acknowledgements returns the number of acknowledged records.
func (c *checker) acknowledgements() (all int) {
	for _, h := range c.parts {
		n, _ := h.Acknowledgements()
		all += n
	}
	return all
}

func (c *checker) since(t time.Time) time.Duration { return t.Sub(c.w.zero) }

func (c *checker) acknowledge(x *write, offset int64) {
	h := c.parts[x.p]
	h.Acknowledged(x.value, offset, c.since(c.w.now))
	h.latest = c.w.now
}

// recordUnknown records a write whose outcome the producer does not know.
func (c *checker) recordUnknown(x *write) { c.parts[x.p].Unknown(x.value) }

func (c *checker) read(reader, broker int, p topic.Partition, offset int64, value string, call time.Time) {
	c.parts[p].Read(reader, fmt.Sprint("broker ", broker), offset, value, c.since(call), c.since(c.w.now))
}

// recordGeneration tracks the highest consumer group generation that any member has joined.
func (c *checker) recordGeneration(generation int32) { c.generation = max(c.generation, generation) }

// checkOwner checks that a partition has only one owner in a generation.
func (c *checker) checkOwner(generation int32, p topic.Partition, member string) {
	if c.owners[generation] == nil {
		c.owners[generation] = map[topic.Partition]string{}
	}
	if other, ok := c.owners[generation][p]; ok && other != member {
		c.violation("two owners: %s and %s have %s in generation %d", other, member, p, generation)
	}
	c.owners[generation][p] = member
}

// checkResume checks that a partition's new owner starts at or after the last committed offset.
func (c *checker) checkResume(p topic.Partition, offset int64) {
	if offset < c.committed[p] {
		c.violation("commit lost: %s is resumed at %d, and %d was committed", p, offset, c.committed[p])
	}
}

// checkCommit checks that an accepted offset commit was not from a stale generation and did not move backward.
// newestGeneration is the highest generation that any member had joined when the commit was sent.
func (c *checker) checkCommit(generation, newestGeneration int32, offsets map[topic.Partition]int64) {
	if generation < newestGeneration {
		c.violation("stale commit: a commit of generation %d was accepted after %d had begun", generation, newestGeneration)
	}
	for _, p := range parts {
		offset, ok := offsets[p]
		if !ok {
			continue
		}
		if offset < c.committed[p] {
			c.violation("commit went back: %s from %d to %d", p, c.committed[p], offset)
		}
		c.committed[p] = max(c.committed[p], offset)
	}
	c.lastCommitAt = c.w.now
}

// checkFinal runs at the end of a simulation, after fault injection has stopped. It checks that the consumer group is
// committing offsets again, and verifies every partition's log.
func (c *checker) checkFinal() {
	if c.w.now.Sub(c.lastCommitAt) > 10*time.Second {
		c.violation("group stuck: its last commit was %v before the end, although the faults had ended", c.w.now.Sub(c.lastCommitAt))
	}
	for _, p := range parts {
		c.checkPartition(p, c.parts[p])
	}
}

func (c *checker) checkPartition(p topic.Partition, h *history) {
	w := c.w
	if w.now.Sub(h.latest) > 10*time.Second {
		c.violation("stuck: the last write to %s was acknowledged %v before the end, although the faults had ended", p, w.now.Sub(h.latest))
	}
	var leader *broker
	epoch := int32(-1)
	for _, b := range w.brokers {
		if !b.up {
			continue
		}
		for q, s := range b.service.Replicas() {
			if q == p && s.Role == "leader" && s.Assignment.LeaderEpoch > epoch {
				leader, epoch = b, s.Assignment.LeaderEpoch
			}
		}
	}
	if leader == nil {
		c.violation("stuck: %s has no leader at the end", p)
		return
	}
	held := map[int64]string{}
	for r, err := range leader.service.LocalRecords(p) {
		if err != nil {
			c.violation("damaged: the leader's log of %s: %v", p, err)
			return
		}
		held[r.Offset] = string(r.Value)
	}
	h.Lost(held)
	c.compareReplicas(leader, p)
	h.Linearize(held)
}

// compareReplicas checks that the in-sync replicas are identical below the high watermark.
func (c *checker) compareReplicas(leader *broker, p topic.Partition) {
	digests := func(b *broker) (out []commitlog.FrameDigest, ok bool) {
		out, err := b.service.FrameDigests(p, 0, math.MaxInt32)
		if err != nil {
			c.violation("damaged: in-sync replica of %s on broker %d: %v", p, b.id, err)
		}
		return out, err == nil
	}
	for q, s := range leader.service.Replicas() {
		if q != p {
			continue
		}
		want, ok := digests(leader)
		if !ok {
			return
		}
		for _, id := range s.Assignment.ISR {
			b := c.w.brokers[id-1]
			if !b.up {
				continue
			}
			got, ok := digests(b)
			n := int(min(s.HighWatermark, int64(len(want))))
			if ok && (len(got) < n || !slices.Equal(got[:n], want[:n])) {
				c.violation("replicas differ: broker %d's log of %s differs from broker %d's below offset %d", id, p, leader.id, n)
			}
		}
	}
}

// checkRollback reports a broker that takes its own disk for an old copy, since an operator would
// then replace intact data. The claim lasts as long as the process, so it is checked at its end.
func (c *checker) checkRollback(b *broker) {
	if !b.up || b.service == nil {
		return
	}

	problem := b.service.QuorumProblem()
	switch {
	case strings.Contains(problem, "has diverged"):
		c.violation("diverged metadata on broker %d: %s", b.id, problem)
	case b.swapped:
	case strings.Contains(problem, "old copy") || strings.Contains(problem, "lost acknowledged state"):
		c.violation("intact disk rejected: no fault replaced the disk of broker %d: %s", b.id, problem)
	}
}
