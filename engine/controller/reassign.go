package controller

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// A reassignment takes two metadata changes. The first sets Replicas to the union of the old and new replicas, so that
// the new ones catch up and join the ISR. The second removes the old replicas once all targets are in sync. It can be
// canceled in between. Each change bumps the leader epoch, so that the leader rebuilds its set of followers.

// ReassignPartition starts moving a partition to target, preferred leader first; this may change its replication
// factor. An empty target cancels the reassignment in progress.
//
// Errors: *UnknownPartitionError, *ReassignmentError, ErrNotMoving, *EpochError.
func ReassignPartition(image *metadata.Image, p Partition, target []replica.BrokerID) ([]metadata.Record, error) {
	a, ok := image.Assignment(p)
	if !ok {
		return nil, &UnknownPartitionError{p}
	}
	origin := a.Replicas
	if a.Target != nil {
		origin = a.Origin
	}
	if len(target) == 0 {
		if a.Target == nil {
			return nil, ErrNotMoving
		}
		return endReassignment(image, p, a, a.Origin, "none of the original replicas is in the ISR; wait for the reassignment to finish")
	}
	if err := checkTarget(image, p, target); err != nil {
		return nil, err
	}
	both := slices.Clone(target)
	for _, id := range origin {
		if !slices.Contains(target, id) {
			both = append(both, id)
		}
	}
	a.Target, a.Origin = target, origin
	// The replica list becomes the target replicas plus the original ones. This drops any other replica that an earlier,
	// unfinished reassignment was adding.
	return setReplicas(image, p, a, both, "only replicas that are being added are in the ISR; wait for the reassignment to finish")
}

func checkTarget(image *metadata.Image, p Partition, target []replica.BrokerID) error {
	for i, id := range target {
		if slices.Contains(target[:i], id) {
			return &ReassignmentError{p, fmt.Sprintf("broker %d is listed twice", id)}
		}
		if !image.Stores(id) {
			return &ReassignmentError{p, fmt.Sprintf("broker %d does not exist or has only the controller role", id)}
		}
	}
	return nil
}

// endReassignment ends a reassignment with the given final replicas.
func endReassignment(image *metadata.Image, p Partition, a replica.Assignment, replicas []replica.BrokerID, reason string) ([]metadata.Record, error) {
	a.Target, a.Origin = nil, nil
	return setReplicas(image, p, a, replicas, reason)
}

// setReplicas changes a partition's replicas in a new leader epoch, electing a new leader if the old one is removed. If no
// in-sync replica would remain to lead, it fails with the given reason.
func setReplicas(image *metadata.Image, p Partition, a replica.Assignment, replicas []replica.BrokerID, reason string) ([]metadata.Record, error) {
	next, err := withLeader(a, a.Leader)
	if err != nil {
		return nil, err
	}
	next.Replicas = slices.Clone(replicas)
	next.ISR = slices.DeleteFunc(next.ISR, func(id replica.BrokerID) bool { return !slices.Contains(replicas, id) })
	next.Eligible = slices.DeleteFunc(next.Eligible, func(id replica.BrokerID) bool { return !slices.Contains(replicas, id) })
	next.Restarted = slices.DeleteFunc(next.Restarted, func(id replica.BrokerID) bool { return !slices.Contains(replicas, id) })
	if next.Leader != replica.None && !slices.Contains(replicas, next.Leader) {
		stay := next
		// The new leader must come from the ISR, so leave the eligible leader replicas (KIP-966) out of this election.
		stay.Eligible = nil
		next.Leader = nextLeader(image, stay, replica.None)
	}
	if len(next.ISR) == 0 || next.Leader == replica.None && a.Leader != replica.None {
		return nil, &ReassignmentError{p, reason}
	}
	return []metadata.Record{assignmentRecord(image, p, next)}, nil
}

// FinishReassignments completes the reassignments whose target replicas are all in the ISR.
func FinishReassignments(image *metadata.Image) ([]metadata.Record, error) {
	var out []metadata.Record
	for p, a := range image.Assignments() {
		if a.Target == nil || slices.ContainsFunc(a.Target, func(id replica.BrokerID) bool { return !slices.Contains(a.ISR, id) }) {
			continue
		}
		if a.Leader == replica.None {
			continue // the election may yet need the replicas that would be removed
		}
		records, err := endReassignment(image, p, a, a.Target, "")
		if _, later := errors.AsType[*ReassignmentError](err); later {
			continue // no target replica can lead yet
		}
		if err != nil {
			return nil, err
		}
		out = append(out, records...)
	}
	return out, nil
}

// Moving reports whether any reassignment is in progress.
func Moving(image *metadata.Image) bool {
	for _, a := range image.Assignments() {
		if a.Target != nil {
			return true
		}
	}
	return false
}

// Reassign always fails with ErrNoReassignment, because this controller does not support partition reassignment.
func (m *Manual) Reassign(now time.Time, id uint64, _ Partition, _ []replica.BrokerID) []Effect {
	m.beginInput(now)
	m.emit(Done{ID: id, Err: ErrNoReassignment})
	return m.takeEffects()
}

// Reassign always fails with ErrNoReassignment. This controller cannot move replicas, because it computes their
// placement from a hash of the topic name.
func (c *FirstAlive) Reassign(now time.Time, id uint64, _ Partition, _ []replica.BrokerID) []Effect {
	c.beginInput(now)
	c.emit(Done{ID: id, Err: ErrNoReassignment})
	return c.takeEffects()
}
