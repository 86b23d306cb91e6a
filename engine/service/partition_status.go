package service

import (
	"iter"
	"maps"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// ReplicaReport describes a broker's replica of a partition.
type ReplicaReport struct {
	Role           replica.Role `json:"role"` // empty if the replica is unavailable
	LogStartOffset int64        `json:"log_start"`
	LogEndOffset   int64        `json:"log_end"`
	LastEpoch      int32        `json:"last_epoch"`
	HighWatermark  int64        `json:"high_watermark"`
	LeaderEpoch    int32        `json:"leader_epoch"` // the latest leader epoch that this replica knows
	ISR            []BrokerID   `json:"isr"`          // the latest ISR that this replica knows
	Usable         bool         `json:"usable"`       // the log is intact and could serve as leader
	Bytes          int64        `json:"bytes"`        // log size on disk
	Problem        string       `json:"problem,omitempty"`
}

// localReport describes this broker's replica.
func (s *Service) localReport(p Partition) ReplicaReport {
	rep := s.node.Report(p)
	r := ReplicaReport{LogStartOffset: rep.LogStartOffset, LogEndOffset: rep.LogEndOffset, LastEpoch: rep.LastEpoch, Usable: rep.Err == nil, Bytes: s.node.Size(p)}
	if rep.Err != nil {
		r.Problem = rep.Err.Error()
	}
	if st, err := s.node.Status(p); err == nil {
		r.Role, r.HighWatermark, r.LogStartOffset, r.LogEndOffset = st.Role, st.HighWatermark, st.LogStartOffset, st.LogEndOffset
		r.LeaderEpoch, r.ISR = st.Assignment.LeaderEpoch, st.Assignment.ISR
		if st.Problem != nil && r.Problem == "" {
			r.Problem = st.Problem.Error()
		}
	}

	if disk := s.disk.problem.Load(); disk != nil {
		r.Problem = disk.err.Error()
		if disk.offline {
			r.Role = "" // another broker may have taken over
			r.Usable = false
		}
	}
	return r
}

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

// Own iterates over all records in this broker's own replica of p, for inspection. Unlike a fetch, it includes records
// above the high watermark and works on any follower.
//
// Errors: node.NoReplicaError, MissingReplicaError, OpenReplicaError, and commitlog errors for a corrupt log.
func (s *Service) Own(p Partition) iter.Seq2[record.Record, error] { return s.node.Own(p) }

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
	adopting := s.adoption != nil && slices.Contains(s.adoption.Logs, p)
	return adopting || slices.Contains(a.Replicas, s.cfg.ID)
}

// QuorumProblem returns the reason why this broker cannot join the cluster, or "" if there is none.
func (s *Service) QuorumProblem() string { return s.view.Load().problem }

// Problem returns an error if this broker cannot use its replica of a partition.
func (s *Service) Problem(p Partition) error { return s.node.Report(p).Err }

// requestReports asks a broker, possibly this one, for the status of its replicas. The callback receives one report
// per partition, in request order.
func (s *Service) requestReports(id BrokerID, ps []Partition, done func([]ReplicaReport, error)) {
	s.requestReportsWithin(s.cfg.ProbeTimeout, id, ps, done)
}

func (s *Service) requestReportsWithin(
	limit time.Duration, id BrokerID, ps []Partition, done func([]ReplicaReport, error),
) {
	if id == s.cfg.ID {
		out := make([]ReplicaReport, len(ps))
		for i, p := range ps {
			out[i] = s.localReport(p)
		}
		done(out, nil)
		return
	}

	request := func(call uint64) PeerMessage { return ReportRequest{call, ps} }
	s.callWithin(limit, id, request, func(m PeerMessage, err error) {
		r, _ := m.(ReportResponse)
		if err == nil && len(r.Reports) != len(ps) {
			err = unavailable("broker %d returned %d replica reports, expected %d", id, len(r.Reports), len(ps))
		}
		done(r.Reports, err)
	})
}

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
	latch := schedule.NewLatch(len(a.Replicas))
	answers := make([]ReplicaStatus, len(a.Replicas))
	for i, id := range a.Replicas {
		s.requestReports(id, []Partition{p}, func(r []ReplicaReport, err error) {
			answers[i] = ReplicaStatus{Broker: id, Known: err == nil}
			if err != nil {
				answers[i].Report.Problem = err.Error()
			} else {
				answers[i].Report = r[0]
			}
			latch.CountDown(func() { done(partitionStatus(a, answers), nil) })
		})
	}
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

// HighWatermarks gets the high watermark of each partition, with one request per leader. An unknown high watermark is
// -1.
func (s *Service) HighWatermarks(ps []Partition, done func([]int64)) {
	s.leaderReports(s.cfg.ProbeTimeout, ps, func(reports []ReplicaReport) {
		ends := make([]int64, len(ps))
		for i, r := range reports {
			ends[i] = r.HighWatermark
		}
		done(ends)
	})
}

// leaderReports asks each partition's leader for a report. Without a leader, the report's HighWatermark is -1.
func (s *Service) leaderReports(limit time.Duration, ps []Partition, done func([]ReplicaReport)) {
	reports := make([]ReplicaReport, len(ps))
	at := map[BrokerID][]int{} // for each leader, the indexes of its partitions in the request
	for i, p := range ps {
		reports[i].HighWatermark = -1
		if a, ok := s.Image().Assignment(p); ok && a.Leader != replica.None {
			at[a.Leader] = append(at[a.Leader], i)
		}
	}
	leaders := slices.Sorted(maps.Keys(at))
	latch := schedule.NewLatch(len(leaders) + 1)
	finish := func() { done(reports) }
	for _, id := range leaders {
		var led []Partition
		for _, i := range at[id] {
			led = append(led, ps[i])
		}
		s.requestReportsWithin(limit, id, led, func(r []ReplicaReport, err error) {
			for k, i := range at[id] {
				if err == nil && r[k].Role == replica.Leader {
					reports[i] = r[k]
				} else if err == nil {
					reports[i].Problem = r[k].Problem
				}
			}
			latch.CountDown(finish)
		})
	}
	latch.CountDown(finish)
}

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
