package node

import (
	"fmt"
	"time"

	"logbook/engine/replica"
)

// A follower of a repaired leader normally keeps its log, and takes over; see repaired.go. It cannot
// if it may have missed a tombstone, or if the two logs do not overlap. It may still have the only
// copy of the lost records, so it quarantines its whole log before it discards any of it.
//
// Other resets must not do that, or retention and compaction would never free the follower's disk.
// So the leader says when a repair is involved (replica.Message.Repaired).

// quarantineRetry is the pause after a failed quarantine, which may have filled the disk.
const quarantineRetry = 10 * time.Second

// quarantineState is guarded by replicaDriver.mu.
type quarantineState struct {
	leaderRepaired bool // the Repaired field of the leader's latest response
	done           bool // the log has been quarantined in the current leader epoch

	err     error // why the last attempt failed
	retryAt time.Time
}

// markRepaired sets the Repaired field of a response to a fetch. A replica that has copied a repaired
// log may have its gaps, so it too sets the field, for a follower whose log is older than that copy.
func (d *replicaDriver) markRepaired(m replica.Message) replica.Message {
	if m.Kind != replica.Frames && m.Kind != replica.Diverging && m.Kind != replica.Refused {
		return m
	}

	m.Repaired = d.repaired.Load()
	if epoch := d.gapEpoch.Load(); epoch > 0 && !m.Repaired {
		d.mu.Lock()
		defer d.mu.Unlock()
		m.Repaired = d.resyncs[m.To].lastEpoch < epoch
	}
	return m
}

// recordRepaired notes the Repaired field of a response from the leader. d.mu must be held.
func (d *replicaDriver) recordRepaired(m replica.Message) {
	if m.LeaderEpoch != d.machine.LeaderEpoch() {
		return
	}

	d.quarantine.leaderRepaired = m.Repaired
	if m.Repaired && m.Kind == replica.Frames {
		d.gapEpoch.Store(m.LeaderEpoch)
	}
}

// quarantineBeforeLoss quarantines the log if a repair of the leader is about to cost it committed
// records, from the given offset on. After an error, the follower must keep its log.
func (d *replicaDriver) quarantineBeforeLoss(from int64) error {
	d.mu.Lock()
	q := d.quarantine
	d.mu.Unlock()

	first, end := d.log.StartOffset(), d.log.EndOffset()
	committed := from <= first || from < d.node.checkpoint.get(d.partition)
	if !q.leaderRepaired || q.done || first == end || !committed {
		return nil
	}
	if q.err != nil && d.node.now().Before(q.retryAt) {
		return q.err
	}

	err := d.log.Quarantine()
	if err != nil {
		err = fmt.Errorf("node: the replica may have records that a repair has cost its leader, "+
			"and stays out of sync until it has room to keep them: %w", err)
	} else {
		d.node.logger.Error("the replica may have records that a repair has cost its leader, "+
			"and keeps its old log as *.damaged; see Repair of a replica in docs/guarantees.md",
			"broker", d.node.opt.ID, "partition", d.partition, "quarantined in", d.log.Dir(),
			"log start offset", first, "log end offset", end)
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.quarantine.done = err == nil
	d.quarantine.err, d.quarantine.retryAt = err, d.node.now().Add(quarantineRetry)
	return err
}
