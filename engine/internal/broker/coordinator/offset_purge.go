package coordinator

import (
	"slices"
	"time"

	"logbook/engine/metadata"
)

// purgeDelay is how long the coordinator waits before it removes a deleted topic's offsets. Each purge scans all
// groups, so the delay lets several deletions share one scan. Clients stop seeing the offsets immediately.
const purgeDelay = 200 * time.Millisecond

// TopicsDeleted schedules the removal of the committed offsets of deleted topics.
func (s *Coordinator) TopicsDeleted() {
	if !s.purgeScheduled.Swap(true) {
		s.after(purgeDelay, func() {
			s.purgeScheduled.Store(false)
			s.shards.forEachLed((*shard).purgeDeletedTopics)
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
