package node

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// ErrRemoved means that the replica's topic was deleted.
var ErrRemoved = fault.New(failure.UnknownTopic, 0, "node: the topic was deleted")

// Remove deletes the replicas of a deleted topic. Pending writes and commands fail with ErrRemoved. If it is
// interrupted, RemoveLeftovers finishes the job.
func (n *Node) Remove(all ...Partition) error { return n.remove(ErrRemoved, all) }

// Release deletes replicas that were reassigned to other brokers. Pending writes fail with replica.ErrLeadershipLost,
// although they may have been stored.
func (n *Node) Release(all ...Partition) error { return n.remove(replica.ErrLeadershipLost, all) }

func (n *Node) remove(cause error, all []Partition) error {
	for _, p := range all {
		if err := n.removeDriver(p, cause, (*commitlog.Log).Discard); err != nil {
			return err // the node is closed; the next start finishes the deletion
		}
	}
	err := n.checkpoint.remove(all...)
	// The checkpoint write may have failed because the disk is full. Delete the partitions' indexes to free space, and
	// retry.
	if err != nil {
		for _, p := range all {
			commitlog.DropCaches(n.fs, n.Dir(p))
		}
		err = n.checkpoint.remove(all...)
	}
	if err != nil {
		return fmt.Errorf("node: removing deleted replicas from the high watermark checkpoint: %w", err)
	}
	var problems []error
	topics := map[string]bool{} // topics with a removed partition
	for _, p := range all {
		if owner, err := n.dirs.owner(p.Topic); err != nil || owner != p.Topic {
			problems = append(problems, err)
			continue
		}
		if err := removeFiles(n.fs, n.Dir(p)); err != nil {
			problems = append(problems, fmt.Errorf("node: deleting %s: %w", p, err))
		}
		topics[p.Topic] = true
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		problems = append(problems, n.removeTopic(name))
	}
	return First(problems)
}

// removeTopic durably removes a topic's directory once it has no partitions, so that a recreated topic cannot see old
// data after a crash.
func (n *Node) removeTopic(name string) error {
	dir := filepath.Join(n.opt.Dir, TopicsDir, name)
	names, err := n.fs.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		n.dirs.forget(name)
		return nil
	case err != nil:
		return err
	case slices.ContainsFunc(names, func(file string) bool { return !strings.HasPrefix(file, ".") }):
		// The topic directory is not empty yet, so keep it. Hidden files such as .DS_Store do not count.
		return n.fs.SyncDir(dir)
	}
	defer n.dirs.forget(name)
	return removeDir(n.fs, dir)
}

// removeDriver stops the local replica of p, fails its pending calls with cause and closes its log. The caller must
// also remove p from the high watermark checkpoint, so that a recreated replica does not inherit the old value.
//
// Errors: ErrClosed.
func (n *Node) removeDriver(p Partition, cause error, closeLog func(*commitlog.Log) error) error {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return ErrClosed
	}
	d := n.drivers[p]
	delete(n.drivers, p)
	n.mu.Unlock()
	if d != nil {
		d.stop(cause)
		n.deadlines.remove(d)
		if err := d.close(closeLog); err != nil && !errors.Is(err, commitlog.ErrClosed) {
			n.logger.Warn("cannot close the log of a removed replica", "broker", n.opt.ID, "partition", p, "error", err)
		}
	}
	return nil
}

// RemoveLeftovers deletes the files left by an interrupted topic deletion. It keeps intact logs that never held a
// record, because they may belong to a new topic of the same name. It does nothing if the directory belongs to another
// topic, as with "Orders" and "orders" on a case-insensitive file system.
func (n *Node) RemoveLeftovers(name string) error {
	dir := filepath.Join(n.opt.Dir, TopicsDir, name)
	if owner, err := n.dirs.owner(name); err != nil || owner != name || !n.dirs.mayExist(dir) {
		return err
	}
	entries, err := n.fs.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry)
		if n.isEmptyLog(path) || n.fs.Remove(path) == nil {
			continue
		}
		if err := removeFiles(n.fs, path); err != nil {
			return err
		}
	}
	return n.removeTopic(name)
}

// isEmptyLog reports whether a directory holds an intact log that has never had a record.
func (n *Node) isEmptyLog(dir string) bool {
	if commitlog.HoldsRecords(n.fs, dir) {
		return false
	}
	if _, err := commitlog.Inspect(n.fs, dir); err != nil {
		return false // the deletion has already removed its checkpoint
	}
	plan, err := commitlog.PlanRepair(n.fs, dir, nil)
	return err == nil && len(plan.Found) == 0 && plan.End == 0
}

func removeDir(fsys vfs.FS, dir string) error {
	if err := removeFiles(fsys, dir); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(dir))
}

// removeFiles recursively removes dir without an fsync. It also removes files that other programs put there, because
// any leftover would prevent the topic from being recreated.
func removeFiles(fsys vfs.FS, dir string) error {
	names, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		file := filepath.Join(dir, name)
		if err := fsys.Remove(file); err != nil {
			if inside, _ := fsys.ReadDir(file); len(inside) == 0 {
				return err
			}
			if err := removeFiles(fsys, file); err != nil {
				return err
			}
		}
	}
	return fsys.Remove(dir)
}

// ReplaceReplica replaces a corrupt, repaired or missing log with an empty one and quarantines the old files in the
// same directory. Use it only for a replica that is outside the ISR and can be copied from another broker.
func (n *Node) ReplaceReplica(p Partition) error {
	if n.Usable(p) {
		return nil // the replica's log has already been recreated
	}
	if err := n.dirs.checkOwner(p.Topic); err != nil {
		return err
	}
	dir := n.Dir(p)
	isNew := true
	if d, err := n.lookupDriver(p); err == nil {
		d.mu.Lock()
		isNew = d.missedCreation
		d.mu.Unlock()
	}
	err := n.removeDriver(p, replica.ErrLeadershipLost, (*commitlog.Log).Close)
	if err == nil {
		err = n.checkpoint.remove(p)
	}
	if err == nil {
		err = commitlog.QuarantineDir(n.fs, dir)
	}
	if err != nil {
		return fmt.Errorf("node: recreating the replica of %s: %w", p, err)
	}
	if isNew {
		n.logger.Info("creating a newly assigned replica", "broker", n.opt.ID, "partition", p)
	} else {
		n.logger.Warn("replacing a corrupt or missing replica with a new copy from the leader",
			"broker", n.opt.ID, "partition", p, "quarantined in", dir)
	}
	d := n.openDriver(p, true)
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.openErr
}
