package node

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// A log can come back shorter than it was: from a backup, or after a power failure or a disk error
// with deferred fsync. As a leader it would reuse offsets, and a group that has committed one of
// them would skip new records. One rule prevents that:
//
//	A suspect log leads only once the groups beyond its end have been rewound.
//
// The suspicion ends when the log leads, or when it has caught up with another leader. So a
// follower that is merely behind rewinds nobody. Until then it outlasts a restart, as the file
// disk.SuspectMarker if the evidence itself would not.
//
// With deferred fsync, an intact log is suspect too if it wins an election from outside the ISR,
// because the others have lost even more.
//
// Other logs are not checked, since a client may commit beyond the end on purpose.

// GroupCheck rewinds the groups of suspect logs. Its methods must not block.
type GroupCheck interface {
	// DefersFsync reports whether a partition may have acknowledged records before their fsync.
	DefersFsync(p Partition) bool
	// Rewind starts to rewind the groups beyond end, for a replica that is to lead in the given
	// epoch, and calls Node.Rewound when that is done. It returns false if there are no groups.
	Rewind(p Partition, epoch int32, end int64) (started bool)
}

// suspicion is what a replica knows about a loss of its log's last records. replicaDriver.mu guards it.
type suspicion struct {
	marked  bool // the log has disk.SuspectMarker
	found   bool // there is evidence that holds however the log was fsynced
	unclean bool // the log or its broker was not closed cleanly
	behind  bool // records may have been committed without this replica since it was last in the ISR

	waiting    bool   // it is to lead once the groups have been rewound
	rewoundFor *int32 // the leader epoch for which the groups have been rewound
	leaderEnd  *int64 // the log end offset that another leader first reported in leaderOf
	leaderOf   int32
}

// isSuspect needs d.mu to be held.
func (d *replicaDriver) isSuspect() bool {
	check, s := d.node.opt.GroupCheck, &d.suspicion
	return check != nil && (s.marked || s.found || s.unclean && check.DefersFsync(d.partition))
}

// assessLog looks for evidence of a loss in a log that has just been opened. d.mu must be held.
func (d *replicaDriver) assessLog(created bool) {
	d.suspicion.unclean = !created && (d.node.opt.Crashed || !d.log.Recovery().Clean)

	end, hw := d.log.EndOffset(), d.node.checkpoint.get(d.partition)
	if end < hw && d.node.opt.GroupCheck != nil {
		d.node.logger.Warn("the log lacks committed records, as after a restore or a power failure with "+
			"deferred fsync; unless another replica has them, their offsets will be reused",
			"broker", d.node.opt.ID, "partition", d.partition, "log end offset", end, "high watermark", hw)
		d.suspicion.found = true
		d.saveSuspicion() // the checkpoint is about to be lowered
	}
}

// saveSuspicion marks a suspect log. d.mu must be held.
func (d *replicaDriver) saveSuspicion() {
	if d.suspicion.marked || !d.isSuspect() {
		return
	}
	if err := vfs.WriteFileAtomic(d.node.fs, d.markerPath(), nil); err != nil {
		d.node.logger.Warn("cannot note that the log may have lost records; after a restart, reset the "+
			"groups that are beyond its end", "broker", d.node.opt.ID, "partition", d.partition, "error", err)
		return
	}
	d.suspicion.marked = true
}

// closeKeepingSuspicion closes the log, which erases the evidence of an unclean stop.
func (d *replicaDriver) closeKeepingSuspicion() error {
	d.mu.Lock()
	if d.log != nil {
		d.saveSuspicion()
	}
	d.mu.Unlock()
	return d.close((*commitlog.Log).Close)
}

// endSuspicion needs d.mu to be held.
func (d *replicaDriver) endSuspicion() {
	if d.suspicion.marked {
		// The directory is not fsynced: if a crash restores the marker, the groups are checked again.
		if err := d.node.fs.Remove(d.markerPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			d.node.logger.Warn("cannot remove the marker of a suspect log",
				"broker", d.node.opt.ID, "partition", d.partition, "error", err)
		}
	}
	d.suspicion = suspicion{behind: d.suspicion.behind}
}

func (d *replicaDriver) markerPath() string { return filepath.Join(d.log.Dir(), disk.SuspectMarker) }

// awaitsRewind reports whether an assignment has to wait for a rewind, which it starts.
func (d *replicaDriver) awaitsRewind(a replica.Assignment) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &d.suspicion
	s.waiting = false
	switch id := d.node.opt.ID; {
	case !slices.Contains(slices.Concat(a.ISR, a.Eligible, a.Restarted), id):
		s.behind = true
	case a.Leader == id && s.behind && len(a.ISR) == 1:
		s.behind = false
		if check := d.node.opt.GroupCheck; check != nil && check.DefersFsync(d.partition) {
			s.found = true
			d.saveSuspicion()
		}
	case a.Leader != replica.None && slices.Contains(a.ISR, id):
		s.behind = false
	}
	if a.Leader != d.node.opt.ID {
		return false
	}

	rewound := s.rewoundFor != nil && *s.rewoundFor == a.LeaderEpoch
	if d.isSuspect() && !rewound && d.node.opt.GroupCheck.Rewind(d.partition, a.LeaderEpoch, d.log.EndOffset()) {
		s.waiting = true
		return true
	}
	d.endSuspicion()
	return false
}

// ErrAwaitsRewind is the problem of a suspect log that is to lead.
var ErrAwaitsRewind = fault.New(failure.Unavailable, 0, "the log may have lost its last records, and is "+
	"offline until its groups have been checked; give every partition of __groups a leader")

// Rewound lets a suspect log lead in the epoch for which GroupCheck.Rewind was called.
func (n *Node) Rewound(p Partition, epoch int32) {
	d, err := n.lookupDriver(p)
	if err != nil {
		return
	}
	d.post(func() []replica.Effect {
		a := d.assigned.Load()
		if a == nil || a.LeaderEpoch != epoch {
			return nil
		}

		d.mu.Lock()
		d.suspicion.rewoundFor = &epoch
		d.mu.Unlock()
		return d.applyAssignment(*a)
	})
}

// recordLeaderEnd ends the suspicion of a follower that has reached its leader's end. It waits for
// the first end that it hears of, because a busy leader's latest is always ahead. d.mu must be held.
func (d *replicaDriver) recordLeaderEnd(m replica.Message) {
	s := &d.suspicion
	if !s.marked && !s.found && !s.unclean || m.Kind != replica.Frames || m.LeaderEpoch != d.leaderEpoch() {
		return
	}

	if s.leaderEnd == nil || s.leaderOf != m.LeaderEpoch {
		s.leaderEnd, s.leaderOf = new(m.LogEndOffset), m.LeaderEpoch
	}
	if d.log.EndOffset() >= *s.leaderEnd {
		d.endSuspicion()
	}
}

// SuspectIfOlder makes a partition's only log suspect if it lacks the last leader epoch in which this
// broker was to lead it. That shows a backup, but a stop right after an election leaves the same. So
// it counts only where the checkpoint cannot tell, as it can after a clean stop of the broker.
func (n *Node) SuspectIfOlder(p Partition, led int32, stoppedCleanly bool) {
	d, err := n.lookupOpen(p)
	if err != nil {
		if !stoppedCleanly {
			n.checkpoint.forget(p) // it may lag, and must not pass for exact after the next stop
		}
		return
	}
	// The epochs of an adopted log are Apache Kafka's.
	if stoppedCleanly && n.checkpoint.has(p) || d.log.Adopted() || d.log.LatestEpoch() >= led {
		return
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.suspicion.found = true
}

// SuspectAll durably marks every log in a broker's data directory. No node may have it open.
func SuspectAll(fsys vfs.FS, dir string) error {
	root := filepath.Join(dir, TopicsDir)
	topics, err := fsys.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	for _, name := range topics {
		// Whatever cannot be listed is another program's file, or a log that will not open.
		partitions, _ := fsys.ReadDir(filepath.Join(root, name))
		for _, partition := range partitions {
			log := filepath.Join(root, name, partition)
			if files, _ := fsys.ReadDir(log); !commitlog.Exists(files) {
				continue
			}
			if err := vfs.WriteFileAtomic(fsys, filepath.Join(log, disk.SuspectMarker), nil); err != nil {
				return err
			}
		}
	}
	return nil
}
