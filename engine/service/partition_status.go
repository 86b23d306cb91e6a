package service

import (
	"slices"

	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
)

// PartitionStatus describes a partition as reported by its replicas.
type PartitionStatus struct {
	Leader        BrokerID
	LeaderEpoch   int32
	ISR           []BrokerID
	HighWatermark int64           // as reported by the leader, or -1 if unknown
	Bytes         int64           // size of the leader's log on disk; 0 if unknown
	Replicas      []ReplicaStatus // in the order of the assignment, the preferred leader first
}

// ReplicaStatus describes one replica.
type ReplicaStatus struct {
	Broker BrokerID
	InSync bool
	Known  bool // the broker responded; if false, Lag and the offsets are not meaningful
	Report ReplicaReport
	Lag    int64 // offsets behind the leader; valid if HasLag
	HasLag bool
}

// mayHoldRecords reports false only if the log is known to be empty or missing.
func (r ReplicaStatus) mayHoldRecords() bool {
	unopened := !r.Report.Usable && r.Report.LastEpoch >= 0
	return !r.Known || unopened || r.Report.LogEndOffset > 0
}

// PartitionStatus collects a report from each replica of a partition.
//
// Errors: UnknownTopic, UnknownPartition.
func (s *Service) PartitionStatus(p Partition, done func(PartitionStatus, error)) {
	if err := s.Image().Check(p); err != nil {
		done(PartitionStatus{}, s.wrapError(err))
		return
	}
	a, _ := s.Image().Assignment(p)
	schedule.Gather(a.Replicas, func(id BrokerID, answer func(ReplicaStatus, error)) {
		s.requestReports(id, []Partition{p}, func(r []ReplicaReport, err error) {
			if err != nil {
				answer(ReplicaStatus{Broker: id, Report: ReplicaReport{Problem: err.Error()}}, err)
				return
			}
			answer(ReplicaStatus{Broker: id, Known: true, Report: r[0]}, nil)
		})
	}, func(replicas []ReplicaStatus, _ []error) { done(partitionStatus(a, replicas), nil) })
}

func partitionStatus(a replica.Assignment, replicas []ReplicaStatus) PartitionStatus {
	st := PartitionStatus{Leader: a.Leader, LeaderEpoch: a.LeaderEpoch, ISR: a.ISR, HighWatermark: -1, Replicas: replicas}
	end := int64(-1)
	for _, r := range replicas {
		if r.Broker == a.Leader && r.Known && r.Report.Role != "" {
			// Take the offsets and the ISR from the leader's report, which is the most recent.
			end, st.HighWatermark, st.ISR, st.LeaderEpoch = r.Report.LogEndOffset, r.Report.HighWatermark, r.Report.ISR, r.Report.LeaderEpoch
			st.Bytes = r.Report.Bytes
		}
	}
	for i := range replicas {
		r := &replicas[i]
		r.InSync = slices.Contains(st.ISR, r.Broker)
		if r.Known && end >= 0 {
			r.Lag, r.HasLag = end-r.Report.LogEndOffset, true
		}
	}
	return st
}
