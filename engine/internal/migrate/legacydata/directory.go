// Package legacydata migrates data directories in place from Logbook's original on-disk layout (layout 1) to the current one.
//
// Partition logs are the same in both layouts. The other files map as follows:
//
//	layout 1                content                                current
//	topics/NAME/topic.meta  topics (in-process use)                __cluster_metadata/
//	cluster.meta            cluster metadata (manual failover)     __cluster_metadata/
//	topics.meta             cluster metadata (automatic failover)  __cluster_metadata/
//	offsets/                committed offsets (in-process use)     topics/__groups/
//	groups/                 group members (in-process use)         dropped
//
// All metadata records are appended atomically, and the old files are removed only afterwards. After a crash, the
// migration either restarts or only has to remove the old files.
//
// Migrate converts one directory on its own. With a controller quorum, the topics must be committed through the quorum
// instead; call Inventory to list those topics.
package legacydata

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

// Directory describes a data directory that may need migration.
type Directory struct {
	Path    string
	ID      replica.BrokerID   // the broker that owns the directory, or None if it holds the data of a whole in-process cluster
	Brokers []replica.BrokerID // all brokers in the cluster, ascending
	// Controller is the broker that stores the cluster metadata, or None if each broker stores its own.
	Controller replica.BrokerID
	Log        commitlog.Options // options for opening logs; Log.FS must be set
}

// File and directory names in the old on-disk layout.
const (
	topicsDir          = "topics"
	topicFile          = "topic.meta"
	manualFile         = "cluster.meta"
	firstAliveFile     = "topics.meta"
	offsetsDir         = "offsets"
	groupsDir          = "groups"
	highWatermarksFile = "high-watermarks"
	groupsTopic        = "__groups"
)

// Migrate converts a data directory from the old layout (layout 1) to the current one. It leaves other directories unchanged.
//
// Errors: *Error; *commitlog.LockedError if another process has the directory open.
func Migrate(d Directory) error {
	names, err := d.Log.FS.ReadDir(d.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("upgrading the on-disk layout: listing the data directory: %w", err)
	}
	read, err := d.selectReader(names)
	if read == nil || err != nil {
		return err
	}
	store, image, err := metadata.OpenStore(filepath.Join(d.Path, metadata.LogName), d.Log)
	if err != nil {
		return err
	}
	// Migrate only if the new metadata log is empty. If it has records, an earlier run already converted the metadata.
	if len(image.Brokers()) == 0 {
		err = d.migrate(read, store)
	}
	if err = errors.Join(err, store.Close()); err != nil {
		return err
	}
	return d.RemoveOldFiles()
}

// selectReader returns the function that reads the directory's old metadata files, or nil if there is nothing to
// migrate.
func (d *Directory) selectReader(names []string) (func() (*clusterMetadata, error), error) {
	has := func(name string) bool { return slices.Contains(names, name) }
	switch {
	case has(manualFile):
		return d.readManual, nil
	case has(firstAliveFile):
		return d.readFirstAlive, nil
	case has(offsetsDir):
		return d.readEmbedded, nil
	case has(metadata.LogName) || d.Controller == replica.None || d.Controller == d.ID || !d.hasOldFileFormats():
		return nil, nil
	}
	// This broker needs migration but has no old metadata file, because it is not the controller. Create one with no
	// topics, so that an interrupted migration is still detected after the other old files have been rewritten.
	if err := vfs.WriteFileAtomic(d.Log.FS, filepath.Join(d.Path, firstAliveFile), []byte(`{"version":1,"topics":[]}`+"\n")); err != nil {
		return nil, fmt.Errorf("upgrading the on-disk layout: marking the data directory for migration: %w", err)
	}
	return d.readFirstAlive, nil
}

// Error reports that a data directory cannot be migrated from the old layout. The data in the directory is unchanged.
type Error struct {
	File string // the file or directory that caused the error
	Err  error
}

func (e *Error) Error() string {
	return fmt.Sprintf("cannot migrate the data directory from layout 1: %s: %v; no data was changed", e.File, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

// migrate converts the old metadata and committed offsets to the current formats.
func (d *Directory) migrate(read func() (*clusterMetadata, error), store *metadata.Store) error {
	found, err := read()
	if err != nil {
		return err
	}
	if err := d.checkLogs(found); err != nil {
		return err
	}
	if found.hasOffsetsLog {
		if err := d.copyOffsets(); err != nil {
			return err
		}
	}
	d.restrictPermissions()
	return store.Append(found.records())
}

// checkLogs opens each local partition log to verify that no other process has it locked. It also raises each
// partition's leader epoch in the metadata to the log's latest epoch, so that no epoch is reused.
func (d *Directory) checkLogs(found *clusterMetadata) error {
	for i, t := range found.topics {
		for p, a := range t.assignments {
			if d.ID == replica.None || !slices.Contains(a.Replicas, d.ID) {
				continue
			}
			dir := d.partitionDir(t.name, p)
			if _, err := d.Log.FS.ReadDir(dir); err != nil {
				// The partition's log is missing. If its replicas were computed from the configured broker list, that list has
				// probably changed, so stop the migration.
				if found.derivedPlacement {
					return &Error{
						File: dir, Err: fmt.Errorf("a partition's log is missing (%w); "+
							"check that the broker list %v (LOGBOOK_PEERS) is the same as before the upgrade", err, d.Brokers),
					}
				}
				continue // skip the missing log; the broker reports it at startup
			}
			l, err := commitlog.Open(dir, d.Log)
			if _, locked := errors.AsType[*commitlog.LockedError](err); locked {
				return err
			}
			if err != nil {
				continue // skip the corrupt log; the broker reports it at startup
			}
			found.topics[i].assignments[p].LeaderEpoch = max(a.LeaderEpoch, l.LatestEpoch())
			if err := l.Close(); err != nil {
				return &Error{File: dir, Err: err}
			}
		}
	}
	return nil
}

func (d *Directory) partitionDir(name string, id int) string {
	return filepath.Join(d.Path, topicsDir, name, fmt.Sprintf("partition-%06d", id))
}

// RemoveOldFiles deletes the files that migration has made obsolete. The file that identifies the old directory layout
// goes last, so that an interrupted cleanup is resumed.
func (d Directory) RemoveOldFiles() error {
	fsys := d.Log.FS
	topics, err := fsys.ReadDir(filepath.Join(d.Path, topicsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("upgrading the on-disk layout: listing the migrated topics: %w", err)
	}
	for _, name := range topics {
		if err := removeDurably(fsys, filepath.Join(d.Path, topicsDir, name, topicFile)); err != nil {
			return err
		}
	}
	for _, name := range []string{groupsDir, offsetsDir, firstAliveFile, manualFile} {
		if err := removeDurably(fsys, filepath.Join(d.Path, name)); err != nil {
			return err
		}
	}
	return nil
}

// removeDurably removes a file or a flat directory, if it exists, and fsyncs the parent.
func removeDurably(fsys vfs.FS, name string) error {
	files, err := fsys.ReadDir(name)
	if err == nil {
		for _, file := range files {
			if err := fsys.Remove(filepath.Join(name, file)); err != nil {
				return fmt.Errorf("upgrading the on-disk layout: removing an obsolete file after migration: %w", err)
			}
		}
	}
	err = fsys.Remove(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(name))
	}
	if err != nil {
		return fmt.Errorf("upgrading the on-disk layout: removing an obsolete file after migration: %w", err)
	}
	return nil
}
