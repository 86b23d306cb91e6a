package service

import (
	"time"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// The only replica of a partition can come back shorter than it was: from a backup, or after a power
// failure with deferred fsync. It then reuses offsets, and a group that has committed one of them
// would skip new records. So such a replica leads only once those groups have been rewound.
//
// The groups of other partitions are left alone, since a client may commit any offset.

// suspicionTimeout is how long a log that only may be an old copy waits for the coordinators.
const suspicionTimeout = 10 * time.Second

// restoredLog is a replica whose assignment is held back until its groups have been rewound.
type restoredLog struct {
	end     int64 // the first offset that would be reused
	certain bool  // it has lost committed records

	assignment replica.Assignment // the latest one
	heldSince  time.Time          // zero until the first assignment as leader
}

// findRestoredLogs returns the sole replicas that may have lost records. They must be open.
func (d *controllerDriver) findRestoredLogs(image *metadata.Image) map[Partition]*restoredLog {
	found := map[Partition]*restoredLog{}
	for _, p := range image.ReplicasOn(d.s.cfg.ID) {
		a, _ := image.Assignment(p)
		log, open := d.s.node.Opened(p)
		if !open || len(a.Replicas) > 1 || p.Topic == coordinator.GroupsTopic {
			continue
		}

		switch {
		case log.EndOffset < log.HighWatermark:
			d.s.logger.Error("the partition's only log has lost committed records, as a restored backup has; "+
				"their offsets will be reused, and the groups that are ahead rewound",
				"partition", p, "log end offset", log.EndOffset, "high watermark", log.HighWatermark)
			found[p] = &restoredLog{end: log.EndOffset, certain: true}
		case hasMissedAnEpoch(log, a):
			found[p] = &restoredLog{end: log.EndOffset}
		}
	}
	return found
}

// hasMissedAnEpoch reports whether a log lacks the last epoch in which its broker led. That shows a
// backup where the checkpoint lags or is gone. A crash right after an election leaves the same.
func hasMissedAnEpoch(log node.OpenedLog, a replica.Assignment) bool {
	lastLed := a.LeaderEpoch
	if a.Leader == replica.None {
		lastLed-- // the loss of the leader began an epoch of its own
	}
	return !log.Adopted && log.LeaderEpoch < lastLed
}

// holdBack reports whether an assignment has to wait for a rewind, which it starts.
func (d *controllerDriver) holdBack(p Partition, a replica.Assignment) bool {
	r := d.restored[p]
	if r == nil {
		return false
	}

	r.assignment = a
	if a.Leader == d.s.cfg.ID && r.heldSince.IsZero() {
		r.heldSince = d.s.now()
		d.rewindRestored(p, r)
	}
	return true
}

func (d *controllerDriver) rewindRestored(p Partition, r *restoredLog) {
	d.s.groups.RewindAfterLoss(p, r.end, func(err error) {
		overdue := d.s.now().Sub(r.heldSince) >= suspicionTimeout
		switch {
		case err == nil:
		case overdue && !r.certain:
			d.s.logger.Error("cannot check the groups of a log that may be an old copy; if it is one, "+
				"reset those that have committed a later offset than its end",
				"partition", p, "log end offset", r.end, "error", err)
		default:
			if overdue {
				d.s.events.Error("the partition stays offline until its groups can be rewound; "+
					"give every partition of "+coordinator.GroupsTopic+" a leader", "partition", p, "error", err)
			}
			d.s.afterUnlessClosed(coordinatorRetry, func() { d.rewindRestored(p, r) })
			return
		}

		d.loop.Do(func() {
			delete(d.restored, p)
			d.applyAssignment(p, r.assignment)
		})
	})
}
