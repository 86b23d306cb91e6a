package node

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"logbook/engine/internal/disk"
	"logbook/engine/replica"
)

// This file keeps a repaired replica from spreading its gaps, which other replicas may not have (Options.CopyRepaired).
//
// Such a replica is reported as unusable. As with a corrupt one, the controller moves the leadership away, takes it out of
// the ISR and has it copied again (Node.Remake), which also removes the marker file.
//
// It leads only if no other replica can, because it alone may have the latest records. A follower then catches up, keeping
// the older records that it has, and takes over.

// repairedLeaderDelay is how long a repaired leader serves only the followers that have records. It lets one of them take
// over before a consumer skips a gap or an empty replica copies it.
const repairedLeaderDelay = 10 * time.Second

// errRepaired is the problem of a repaired replica that serves no clients.
var errRepaired = errors.New("node: a repair gave up records of this replica, so it waits for another replica to lead; " +
	"to accept the loss instead, delete the file " + disk.RepairMarker + " in its directory and restart the broker")

// loadRepairMarker sets d.repaired from the log's directory.
func (d *replicaDriver) loadRepairMarker(dir string) error {
	if !d.node.opt.CopyRepaired {
		return nil
	}
	f, err := d.node.fs.OpenRead(filepath.Join(dir, disk.RepairMarker))
	d.repaired.Store(err == nil)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	d.node.logger.Warn("a repair gave up records of this replica; it will be copied again if the partition has another one",
		"broker", d.node.opt.ID, "partition", d.partition)
	return f.Close()
}

// limitRepaired returns the assignment that a repaired replica may act on.
func (d *replicaDriver) limitRepaired(a replica.Assignment) replica.Assignment {
	id := d.node.opt.ID
	switch {
	case !d.repaired.Load() || a.Leader != id:
	case len(a.Replicas) == 1:
		d.repaired.Store(false)
		// The directory is not fsynced: if a crash restores the marker, it is removed again.
		if err := d.node.fs.Remove(filepath.Join(d.log.Dir(), disk.RepairMarker)); err != nil {
			d.node.logger.Warn("cannot remove the marker of a repair", "broker", id, "partition", d.partition, "error", err)
		}
	case slices.ContainsFunc(slices.Concat(a.ISR, a.Eligible), func(other BrokerID) bool { return other != id }):
		a.Leader = replica.None
	default:
		d.repairedServesAt.CompareAndSwap(nil, new(d.node.now().Add(repairedLeaderDelay)))
	}
	return a
}

// withholdsRepaired reports whether this replica is repaired and must not serve clients or empty followers yet.
func (d *replicaDriver) withholdsRepaired() bool {
	if !d.repaired.Load() {
		return false
	}
	at := d.repairedServesAt.Load()
	return at == nil || d.node.now().Before(*at)
}
