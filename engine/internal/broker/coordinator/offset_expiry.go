package coordinator

import (
	"maps"
	"math"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/metadata"
)

// ExpireOffsets deletes committed offsets that are past offsets.retention.minutes. It does nothing if that setting is
// unset, which is the default.
func (s *Coordinator) ExpireOffsets() {
	minutes, ok := s.host.Image().BrokerSetting(s.cfg.ID, metadata.OffsetsRetention)
	if !ok || minutes >= math.MaxInt32 { // unlimited retention
		return
	}
	retention := time.Duration(minutes) * time.Minute
	s.shards.forEachLed(func(sh *shard) { sh.expireOffsets(s.now().Add(-retention)) })
}

// expireOffsets deletes offsets that were committed before the cutoff time. It skips groups that have had members
// since the cutoff, and share groups, whose positions never expire in Apache Kafka.
func (sh *shard) expireOffsets(before time.Time) {
	for _, name := range slices.Sorted(maps.Keys(sh.groups)) {
		h := sh.groups[name]
		if h.hasKafkaMembers() || h.machine.State() != group.Empty {
			h.lastActive = sh.s.now()
			continue
		}
		if h.lastActive.Before(before) && !h.isShared() {
			h.enqueue(queuedOp{fail: func(error) {}, run: func() {
				h.deleteOffsets(func(_ Partition, at committedOffset) bool { return at.commitTime.Before(before) })
			}})
		}
	}
}
