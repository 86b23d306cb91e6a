package sim

import (
	"slices"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// corruptible lists the partitions in which the simulator may flip a bit before a failover: one with transactional
// writes, the consumer offsets partition, and one with plain writes.
var corruptible = []topic.Partition{{Topic: payments.Name}, {Topic: coordinator.GroupsTopic}, parts[0]}

// corruptNextLeader flips a bit in the log of the follower that is next in line to lead p, and then crashes the current
// leader. Within a run it always corrupts the same broker, so that the others keep an intact copy of every record.
func (w *world) corruptNextLeader(p topic.Partition) {
	i := slices.IndexFunc(w.brokers, func(b *broker) bool { return b.up && !b.paused })
	if i < 0 {
		return
	}
	a, ok := w.brokers[i].service.Image().Assignment(p)
	if !ok || a.Leader == replica.None {
		return
	}
	for _, id := range a.Replicas {
		next := w.brokers[id-1]
		if id == a.Leader || !next.up || !slices.Contains(a.ISR, id) || w.corrupted > 0 && w.corrupted != next.id {
			continue
		}
		w.corrupted = next.id
		w.tracef("a bit flips in broker %d's log of %s, which broker %d leads", next.id, p, a.Leader)
		next.corruptPartition(p)
		w.brokers[a.Leader-1].crash()
		return
	}
}

// dropsResponse reports whether the coordinator's response to a group member is dropped.
func (w *world) dropsResponse(client int) bool {
	return w.replyLossPercent > 0 && w.random(forClient+uint64(client)).IntN(100) < w.replyLossPercent
}
