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

// storesFirst reports whether this broker stores each metadata change before it applies it. Under the
// manual controller, the other brokers apply a change even if they cannot store it. They get the
// current metadata before they lead or delete anything.
func (s *Service) storesFirst() bool {
	return s.cfg.kind.RaftLog || s.cfg.kind.SharedLog && s.controller.ControllerID() == s.cfg.ID
}

// checkMetadataAge returns an error if a partition's log or the metadata mark is newer than the
// metadata log. The replicas must be open.
func (s *Service) checkMetadataAge(image *metadata.Image) error {
	if !s.storesFirst() || s.adoption != nil {
		return nil
	}

	dir := s.findNewerLog(image)
	if dir == "" {
		return s.checkMetadataMark()
	}
	return fmt.Errorf("service: the metadata log %s is older than the partition %s, and could delete "+
		"newer records; put the current metadata log back, or move that partition away if it was "+
		"copied from another data directory; otherwise %s",
		filepath.Join(s.cfg.Data, metadata.LogName), dir, disk.MetadataLossAdvice)
}

// findNewerLog returns the directory of a log with a leader epoch that the metadata lacks, or "".
func (s *Service) findNewerLog(image *metadata.Image) string {
	for _, p := range image.ReplicasOn(s.cfg.ID) {
		a, _ := image.Assignment(p)
		if a.Leader == replica.None && a.LeaderEpoch == 0 {
			continue // from the first-alive controller, which stores no epochs
		}
		if s.node.AssignedEpoch(p) > a.LeaderEpoch {
			return s.node.Dir(p)
		}
	}

	for _, name := range image.AllDeleted() {
		if dir := s.findSuccessorLog(image.Deleted(name)); dir != "" {
			return dir
		}
	}
	return ""
}

// findSuccessorLog returns the directory of a log that has the name of a deleted topic, but got
// records after the deletion, or "".
func (s *Service) findSuccessorLog(tombstone *metadata.TopicRecord) string {
	if !s.cfg.kind.SharedLog {
		return ""
	}

	fsys := s.cfg.Log.FS
	root := filepath.Join(s.cfg.Data, node.TopicsDir, tombstone.Name)
	names, _ := fsys.ReadDir(root) // it is normally gone
	if len(names) == 0 {
		return ""
	}
	// On a case-insensitive file system, root can be that of a topic with another spelling.
	if topics, _ := fsys.ReadDir(filepath.Dir(root)); !slices.Contains(topics, tombstone.Name) {
		return ""
	}

	for _, name := range names {
		dir := filepath.Join(root, name)
		log, err := commitlog.OpenReadOnly(fsys, dir, 0)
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

// holdsSuccessor reports whether a replica that is to be removed with its topic already belongs to
// the next topic of that name, because this broker's copy of the metadata was older than its logs.
func (s *Service) holdsSuccessor(p Partition) bool {
	t := s.Image().Topic(p.Topic)
	return t != nil && t.Epoch > 0 && s.node.AssignedEpoch(p) >= t.Epoch
}
