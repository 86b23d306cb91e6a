package service

import (
	"iter"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/candidates"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// Replicas iterates over this broker's usable replicas.
func (s *Service) Replicas() iter.Seq2[Partition, replica.Status] {
	return func(yield func(Partition, replica.Status) bool) {
		for _, p := range s.node.Partitions() {
			if st, err := s.node.Status(p); err == nil && !yield(p, st) {
				return
			}
		}
	}
}

// ReplicaStatus returns what [Service.Replicas] yields for one partition. It fails if the broker has
// no usable replica of it.
func (s *Service) ReplicaStatus(p Partition) (replica.Status, error) { return s.node.Status(p) }

// LocalRecords iterates over all records in this broker's own replica of p, for inspection. Unlike a fetch, it includes records
// above the high watermark and works on any follower.
//
// Errors: node.NoReplicaError, MissingReplicaError, OpenReplicaError, and commitlog errors for a corrupt log.
func (s *Service) LocalRecords(p Partition) iter.Seq2[record.Record, error] {
	return s.node.LocalRecords(p)
}

// LocalRecordsFrom is [Service.LocalRecords] without the records below an offset.
func (s *Service) LocalRecordsFrom(p Partition, from int64) iter.Seq2[record.Record, error] {
	return s.node.LocalRecordsFrom(p, from)
}

// FrameDigests returns a hash of each record batch (frame) in the local replica, for comparing replicas. It starts at
// offset from and returns at most max hashes. It fails if the replica is missing, cannot be opened or is corrupt.
func (s *Service) FrameDigests(p Partition, from int64, max int) ([]commitlog.FrameDigest, error) {
	return s.node.FrameDigests(p, from, max)
}

// Unusable lists the local replicas that are offline because of corruption, missing files or disk errors.
func (s *Service) Unusable() []Partition {
	return slices.DeleteFunc(s.node.Partitions(), func(p Partition) bool {
		return s.node.Report(p).Err == nil || !s.isAssigned(p)
	})
}

// isAssigned reports whether this broker should have a replica of p. The node also knows the logs
// of a topic whose creation has failed.
func (s *Service) isAssigned(p Partition) bool {
	a, _ := s.Image().Assignment(p)
	adopting := s.dir.adoption != nil && slices.Contains(s.dir.adoption.Logs, p)
	return adopting || slices.Contains(a.Replicas, s.cfg.ID)
}

// Problem returns an error if this broker cannot use its replica of a partition.
func (s *Service) Problem(p Partition) error { return s.node.Report(p).Err }

// Size returns the size in bytes of the local replica, or 0 if there is none.
func (s *Service) Size(p Partition) int64 { return s.node.Size(p) }

// Sizes iterates over the local replicas and their sizes in bytes, in partition order.
func (s *Service) Sizes() iter.Seq2[Partition, int64] {
	return func(yield func(Partition, int64) bool) {
		for _, p := range s.node.Partitions() {
			if !yield(p, s.node.Size(p)) {
				return
			}
		}
	}
}

// isElectable reports whether the controller counts on this broker for a partition's records.
func (s *Service) isElectable(a replica.Assignment) bool {
	return candidates.Has(a, s.cfg.ID)
}
