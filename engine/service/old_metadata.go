package service

import (
	"fmt"
	"path/filepath"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Metadata that is older than the partitions would delete their records, by an outdated retention or
// as those of a deleted topic. Leader epochs give it away: the metadata log stores an epoch before
// any partition's log starts it, and each start of a leader begins a new one. For a copy
// with the same epochs, see metadata_mark.go.

// checkMetadataAge returns an error if a partition's log or the metadata mark is newer than the
// metadata log, which has the given end. The replicas must be open.
func (d *dataDir) checkMetadataAge(image *metadata.Image, end metadata.Position) error {
	if d.adoption != nil {
		return nil
	}

	dir := d.findNewerLog(image)
	if dir == "" {
		return d.checkMetadataMark(end)
	}
	return fmt.Errorf("service: the metadata log %s is older than the partition %s, and could delete "+
		"newer records; put the current metadata log back, or move that partition away if it was "+
		"copied from another data directory; otherwise %s",
		filepath.Join(d.path, metadata.LogName), dir, disk.MetadataLossAdvice)
}

// findNewerLog returns the directory of a log with a leader epoch that the metadata lacks, or "".
func (d *dataDir) findNewerLog(image *metadata.Image) string {
	for _, p := range image.ReplicasOn(d.s.cfg.ID) {
		a, _ := image.Assignment(p)
		if a.Leader == replica.None && a.LeaderEpoch == 0 {
			continue // from the first-alive controller, which stores no epochs
		}
		if d.s.node.AssignedEpoch(p) > a.LeaderEpoch {
			return d.s.node.Dir(p)
		}
	}

	for _, name := range image.AllDeleted() {
		if dir := d.findSuccessorLog(image.Deleted(name)); dir != "" {
			return dir
		}
	}
	return ""
}

// findSuccessorLog returns the directory of a log that has the name of a deleted topic, but got
// records after the deletion, or "".
func (d *dataDir) findSuccessorLog(tombstone *metadata.TopicRecord) string {
	if !d.s.cfg.kind.SharedLog {
		return ""
	}

	root := filepath.Join(d.path, node.TopicsDir, tombstone.Name)
	names, _ := d.fs.ReadDir(root) // it is normally gone
	if len(names) == 0 {
		return ""
	}
	// On a case-insensitive file system, root can be that of a topic with another spelling.
	if topics, _ := d.fs.ReadDir(filepath.Dir(root)); !slices.Contains(topics, tombstone.Name) {
		return ""
	}

	for _, name := range names {
		dir := filepath.Join(root, name)
		log, err := commitlog.OpenReadOnly(d.fs, dir, 0)
		if err != nil {
			continue // as a crash during the deletion leaves it
		}
		newer := !log.Adopted() && log.EndOffset() > 0 && log.LatestEpoch() > tombstone.Epoch
		_ = log.Close()
		if newer {
			return dir
		}
	}
	return ""
}
