package node

import (
	"errors"
	"path/filepath"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// After an I/O error a log rejects writes, and a lack of descriptors or disk space can prevent one from opening. These
// failures may be transient, so the node periodically retries and reopens the log, with recovery, once the disk
// accepts writes. Corrupt and missing logs are not retried.

// reopenInterval is the delay between attempts to reopen a failed log.
const reopenInterval = 5 * time.Second

func (n *Node) scheduleReopen() { n.scheduleOnce(&n.reopenAt, reopenInterval) }

func (n *Node) reopenFailed() {
	for _, d := range n.sortedDrivers() {
		if !n.tryReopen(d) {
			n.scheduleReopen()
		}
	}
}

// tryReopen reopens d's log if it failed to open or rejects writes after an I/O error. It returns false if the attempt
// should be repeated later.
func (n *Node) tryReopen(d *replicaDriver) bool {
	d.mu.Lock()
	if d.canRetryOpen() {
		d.openLog(false)
		retry := d.canRetryOpen()
		d.mu.Unlock()
		if !retry {
			n.finishReopen(d, d)
		}
		return !retry
	}
	log := d.log
	d.mu.Unlock()
	if log == nil {
		return true
	}
	if _, poisoned := errors.AsType[*commitlog.PoisonedError](log.Usable()); !poisoned {
		return true
	}
	if d.logExists(log.Dir()) && n.probeDisk(log.Dir()) != nil || d.mustFailOverFirst() {
		return false
	}
	d.stop(replica.ErrLeadershipLost)
	if err := d.closeKeepingSuspicion(); err != nil && !errors.Is(err, commitlog.ErrClosed) {
		n.logger.Warn("cannot close a failed log", "broker", n.opt.ID, "partition", d.partition, "error", err)
	}
	if fresh := n.replaceDriver(d); fresh != nil {
		n.finishReopen(d, fresh)
	}
	return true
}

// canRetryOpen reports whether d is still in use and failed to open for a possibly transient reason. d.mu must be held.
func (d *replicaDriver) canRetryOpen() bool {
	_, transient := errors.AsType[*OpenReplicaError](d.openErr)
	return transient && d.stopErr == nil
}

// replaceDriver restarts a stopped replica by creating a new replicaDriver for it and reopening its log. It returns
// nil if the node has since been closed, or if the replica has been removed or recreated.
func (n *Node) replaceDriver(old *replicaDriver) *replicaDriver {
	fresh := n.newDriver(old.partition)
	fresh.mu.Lock() // makes a concurrent removal of the replica wait until the log is open
	defer fresh.mu.Unlock()
	n.mu.Lock()
	if n.closed || n.drivers[old.partition] != old {
		n.mu.Unlock()
		return nil
	}
	n.drivers[old.partition] = fresh
	n.mu.Unlock()
	n.checkpoint.set(old.partition, old.hw.Load())
	fresh.openLog(false)
	return fresh
}

// mustFailOverFirst reports whether another replica must become the leader before d's failed log is reopened. This
// applies to a leader that acknowledges writes before fsync, because it may have lost records that its followers have.
func (d *replicaDriver) mustFailOverFirst() bool {
	a := d.assigned.Load()
	opt := &d.node.opt
	defersFsync := opt.Unsynced != nil && opt.Unsynced(d.partition) != (commitlog.Unsynced{})
	return defersFsync && a != nil && a.Leader == opt.ID && len(a.Replicas) > 1
}

func (n *Node) finishReopen(old, fresh *replicaDriver) {
	fresh.mu.Lock()
	openErr := fresh.openErr
	fresh.mu.Unlock()
	if openErr != nil {
		n.logger.Error("cannot reopen the replica's log", "broker", n.opt.ID, "partition", fresh.partition, "error", openErr)
	} else {
		n.logger.Warn("reopened the replica's log after a disk error", "broker", n.opt.ID, "partition", fresh.partition)
	}
	if a := old.assigned.Load(); a != nil {
		n.Assign(fresh.partition, *a)
	}
}

func (n *Node) probeDisk(dir string) error {
	name := filepath.Join(dir, "probe"+vfs.TempSuffix)
	err := vfs.WriteNew(n.fs, name, make([]byte, 64<<10))
	return errors.Join(err, n.fs.Remove(name))
}
