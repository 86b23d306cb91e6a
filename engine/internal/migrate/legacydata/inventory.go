package legacydata

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Inventory lists the topics and partition logs in a legacy data directory. During an upgrade, the broker must
// register them with the controller quorum.
type Inventory struct {
	Topics []Topic           // topics known to this broker
	Logs   []topic.Partition // partitions with a local log, sorted
}

// Topic is a topic from a data directory in the old layout, with the replicas of each partition.
type Topic struct {
	Record   metadata.TopicRecord
	Replicas [][]replica.BrokerID
}

// Inventory lists the topics and partition logs in a broker's legacy data directory (on-disk layout version 1). It
// also restricts the files' permissions. The old files remain until RemoveOldFiles is called.
//
// It returns nil if the directory has another layout, or was written by Logbook as an embedded library. Use Migrate
// for the latter.
//
// Errors: *Error if the legacy metadata is invalid; *commitlog.LockedError if another process has a log open.
func (d Directory) Inventory() (*Inventory, error) {
	names, err := d.Log.FS.ReadDir(d.Path)
	if err != nil {
		return nil, fmt.Errorf("upgrading the on-disk layout: listing the data directory: %w", err)
	}
	read, err := d.selectReader(names)
	if read == nil || err != nil || slices.Contains(names, offsetsDir) {
		return nil, err
	}
	found, err := read()
	if err == nil {
		err = d.checkLogs(found)
	}
	if err != nil {
		return nil, err
	}
	d.restrictPermissions()
	out := &Inventory{}
	for _, t := range found.topics {
		next := Topic{Record: *t.record()}
		for _, a := range t.assignments {
			next.Replicas = append(next.Replicas, a.Replicas)
		}
		out.Topics = append(out.Topics, next)
	}
	out.Logs, err = d.listLogs()
	return out, err
}

// listLogs returns the partitions that have a directory.
func (d *Directory) listLogs() ([]topic.Partition, error) {
	var out []topic.Partition
	root := filepath.Join(d.Path, topicsDir)
	topics, err := d.Log.FS.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("upgrading the on-disk layout: listing the topics to migrate: %w", err)
	}
	for _, name := range topics {
		dirs, err := d.Log.FS.ReadDir(filepath.Join(root, name))
		if errors.Is(err, syscall.ENOTDIR) {
			continue // skip a stray file, such as .DS_Store
		}
		if err != nil {
			return nil, fmt.Errorf("upgrading the on-disk layout: listing the partitions to migrate: %w", err)
		}
		for _, dir := range dirs {
			id, err := strconv.Atoi(strings.TrimPrefix(dir, "partition-"))
			if err == nil && d.partitionDir(name, id) == filepath.Join(root, name, dir) {
				out = append(out, topic.Partition{Topic: name, ID: id})
			}
		}
	}
	return out, nil
}
