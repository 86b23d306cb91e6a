package coordinator

import (
	"errors"
	"maps"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// CommitNote is the metadata that a member stores with an offset.
type CommitNote struct {
	LeaderEpoch int32  `json:"leader_epoch"` // epoch of the last consumed record; -1 if unknown
	Metadata    string `json:"metadata,omitempty"`
	// Version and Deliveries are used only by share groups (KIP-932). Version detects concurrent updates. Deliveries is
	// the encoded delivery state of the in-flight records; see package share.
	Version    int64  `json:"version,omitempty"`
	Deliveries string `json:"deliveries,omitempty"`
}

// noMetadata is stored with an offset that was committed without a metadata string or a leader epoch.
var noMetadata = CommitNote{LeaderEpoch: -1}

// NotedOffset is a committed offset together with its Note, which holds the leader epoch and the client's metadata. It
// corresponds to Kafka's OffsetAndMetadata.
type NotedOffset struct {
	Offset int64
	Note   CommitNote
}

// committedOffset is the in-memory form of a committed offset.
type committedOffset struct {
	NotedOffset
	topic      topic.ID // distinguishes a recreated topic with the same name
	commitTime time.Time
	// superseded marks an offset that is pending in a transaction, but that a later non-transactional commit overrides.
	superseded bool
}

// topicExists reports whether the offset's topic still exists. A recreated topic counts as a different one.
func (at committedOffset) topicExists(image *metadata.Image, p Partition) bool {
	if t := image.Topic(p.Topic); t != nil {
		return at.topic == t.ID || at.topic == topic.ID{}
	}
	// The topic is not in this broker's metadata, which may just be lagging. Assume that the topic exists unless a
	// tombstone records its deletion. Old tombstones get pruned; once that has happened, an unknown topic ID is assumed
	// to be deleted.
	if at.topic != (topic.ID{}) {
		return image.Predecessor(p.Topic) == nil
	}
	return image.Deleted(p.Topic) == nil
}

// newCommit stamps an offset with the current time and topic ID.
func (s *Coordinator) newCommit(p Partition, o NotedOffset) committedOffset {
	at := committedOffset{NotedOffset: o, commitTime: s.now()}
	if t := s.host.Image().Topic(p.Topic); t != nil {
		at.topic = t.ID
	}
	return at
}

// checkEpochs refuses offsets that were read at leader epochs of a deleted topic. Its successor
// starts above them all.
func (s *Coordinator) checkEpochs(epochs map[Partition]int32) error {
	image := s.host.Image()
	for _, p := range slices.SortedFunc(maps.Keys(epochs), Partition.Compare) {
		if t := image.Topic(p.Topic); t != nil && epochs[p] < t.Epoch {
			return fault.StaleCommit(p)
		}
	}
	return nil
}

// fillTopicIDs assigns the current topic IDs to offsets that were stored without one.
func (s *Coordinator) fillTopicIDs(offsets map[Partition]committedOffset) map[Partition]committedOffset {
	for p, at := range offsets {
		if t := s.host.Image().Topic(p.Topic); t != nil && at.topic == (topic.ID{}) {
			at.topic = t.ID
			offsets[p] = at
		}
	}
	return offsets
}

// lookupOffset returns the committed offset of a partition, or false if there is none.
func (h *hostedGroup) lookupOffset(p Partition) (committedOffset, bool) {
	at, ok := h.committed[p]
	return at, ok && at.topicExists(h.sh.s.host.Image(), p)
}

// liveOffsets returns the committed offsets of all existing topics.
func (h *hostedGroup) liveOffsets() map[Partition]NotedOffset {
	image := h.sh.s.host.Image()
	out := make(map[Partition]NotedOffset, len(h.committed))
	for p, at := range h.committed {
		if at.topicExists(image, p) {
			out[p] = at.NotedOffset
		}
	}
	return out
}

// CommitClassic serves Kafka's OffsetCommit request. An offset may be lower than the one it replaces. A client that is
// not a group member passes an empty member ID and generation -1, and can commit only while the group is empty.
//
// Errors: NotCoordinator, BadRequest, Unavailable, or any error from group.Classic.CheckCommit.
func (s *Coordinator) CommitClassic(name string, q group.ClassicRequest, offsets map[Partition]NotedOffset, done func(error)) {
	s.shards.withOffsetsShard(name, s.groupCallback(name, q.Generation < 0, func(h *hostedGroup, err error) {
		if err != nil {
			if errors.Is(err, group.ErrUnknownMember) && q.Member != "" {
				err = group.ErrIllegalGeneration // Kafka's error for a group that does not exist
			}
			done(err)
			return
		}
		c := &classicCommit{member: q, offsets: offsets, done: done}
		h.enqueue(queuedOp{fail: done, commit: c, run: func() { h.commitBatch(c) }})
	}))
}

// classicCommit is a Kafka OffsetCommit request that waits in a group's queue.
type classicCommit struct {
	member  group.ClassicRequest
	offsets map[Partition]NotedOffset
	done    func(error)
}

// commitBatch persists an offset commit together with the commits that follow it in the queue, so that they share one
// fsync.
func (h *hostedGroup) commitBatch(c *classicCommit) {
	all := map[Partition]NotedOffset{}
	var stored []func(error)
	for {
		if err := h.checkMayCommit(c.member, slices.Collect(maps.Keys(c.offsets))); err != nil || len(c.offsets) == 0 {
			c.done(err)
		} else {
			maps.Copy(all, c.offsets)
			stored = append(stored, c.done)
		}
		if len(h.queue) == 0 || h.queue[0].commit == nil || len(all) >= snapshotRecords {
			break
		}
		c = h.queue[0].commit
		h.queue = h.queue[1:]
	}
	if len(stored) == 0 {
		return
	}
	h.storeOffsets(all, func(err error) {
		for _, done := range stored {
			done(err)
		}
	})
}

// checkMayCommit returns an error if the sender of q may not commit offsets for the partitions.
func (h *hostedGroup) checkMayCommit(q group.ClassicRequest, ps []Partition) error {
	err := h.consumer.CheckEpoch(q.Member, q.Generation, ps...)
	if h.consumer.Idle() {
		err = h.classic.CheckCommit(h.sh.s.now(), q)
	}
	if err == nil && (len(h.nativeMembers()) > 0 || !h.share.Idle()) {
		err = ErrOtherProtocol
	}
	h.scheduleClassic()
	return err
}

// storeOffsets persists offsets and makes them visible once they are durable.
func (h *hostedGroup) storeOffsets(offsets map[Partition]NotedOffset, done func(error)) {
	var records []record.Record
	h.storing = map[Partition]committedOffset{}
	for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
		at := h.sh.s.newCommit(p, offsets[p])
		records = append(records, offsetRecord(h.name, p, at))
		h.storing[p] = at
	}
	records = append(records, h.supersedePending(h.storing)...)
	h.writeRecords(records, func(err error) {
		if err == nil {
			maps.Copy(h.committed, h.storing)
		}
		h.storing = nil
		done(err)
	})
}

// CommittedNotes returns a group's committed offsets with their metadata.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) CommittedNotes(name string, done func(map[Partition]NotedOffset, error)) {
	s.shards.withOffsetsShard(name, func(sh *shard, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		h := sh.groups[name]
		if h == nil {
			sh.confirmLeadership(func(err error) { done(map[Partition]NotedOffset{}, err) })
			return
		}
		h.enqueue(queuedOp{fail: func(err error) { done(nil, err) }, run: func() {
			out := h.liveOffsets()
			sh.confirmLeadership(func(err error) { done(out, err) })
		}})
	})
}

// purgeDelay is how long the coordinator waits before it removes a deleted topic's offsets. Each purge scans all
// groups, so the delay lets several deletions share one scan. Clients stop seeing the offsets immediately.
const purgeDelay = 200 * time.Millisecond

// schedulePurge schedules the removal of the committed offsets of deleted topics.
func (s *Coordinator) schedulePurge() {
	if !s.purgeScheduled.Swap(true) {
		s.after(purgeDelay, func() {
			s.purgeScheduled.Store(false)
			s.purgeDeletedTopics()
		})
	}
}

// purgeDeletedTopics removes the committed offsets of deleted topics from all groups that this broker coordinates.
func (s *Coordinator) purgeDeletedTopics() {
	for _, p := range s.shards.ledPartitions() {
		s.shards.withShard(p, func(sh *shard, err error) {
			if err == nil {
				sh.purgeDeletedTopics()
			}
		})
	}
}

// purgeDeletedTopics removes committed offsets whose topic no longer exists.
func (sh *shard) purgeDeletedTopics() {
	image := sh.s.host.Image()
	var ended []string // names of the groups that have offsets of deleted topics
	for name, h := range sh.groups {
		if h.hasDeletedTopics(image) {
			ended = append(ended, name)
		}
	}
	slices.Sort(ended)
	for _, name := range ended {
		h := sh.groups[name]
		h.enqueue(queuedOp{fail: func(error) {}, run: func() {
			h.deleteOffsets(func(p Partition, at committedOffset) bool { return !at.topicExists(image, p) })
		}})
	}
}

func (h *hostedGroup) hasDeletedTopics(image *metadata.Image) bool {
	for p, at := range h.committed {
		if !at.topicExists(image, p) {
			return true
		}
	}
	return false
}

// deleteOffsets deletes the committed offsets for which match returns true.
func (h *hostedGroup) deleteOffsets(match func(Partition, committedOffset) bool) {
	var stale []Partition
	for p, at := range h.committed {
		if match(p, at) {
			stale = append(stale, p)
		}
	}
	if len(stale) == 0 {
		return
	}
	slices.SortFunc(stale, Partition.Compare)
	var records []record.Record
	for _, p := range stale {
		records = append(records, offsetTombstone(h.name, p))
	}
	h.writeTombstones(records, func(error) { h.sh.removeIfUnused(h) }, func() {
		for _, p := range stale {
			delete(h.committed, p)
		}
	})
}
