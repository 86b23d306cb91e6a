package service

import (
	"errors"
	"maps"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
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
	// AwaitsRewind means that the replica leads by itself once every group has a coordinator.
	AwaitsRewind bool `json:"awaits_rewind,omitempty"`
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
		r.AwaitsRewind = errors.Is(st.Problem, node.ErrAwaitsRewind)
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
	s.calls.call(limit, id, request, func(m PeerMessage, err error) {
		r, _ := m.(ReportResponse)
		if err == nil && len(r.Reports) != len(ps) {
			err = unavailable("broker %d returned %d replica reports, expected %d", id, len(r.Reports), len(ps))
		}
		done(r.Reports, err)
	})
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
					reports[i].Problem, reports[i].AwaitsRewind = r[k].Problem, r[k].AwaitsRewind
				}
			}
			latch.CountDown(finish)
		})
	}
	latch.CountDown(finish)
}

// logPosition returns the last leader epoch and the log end offset of the local replica. The boolean is false if the
// replica cannot be used, for example after a disk error.
func (d *controllerDriver) logPosition(p Partition) (controller.LogPosition, bool) {
	r := d.s.node.Report(p)
	transient := fault.Is[*commitlog.PoisonedError](r.Err) || fault.Is[*node.OpenReplicaError](r.Err) || errors.Is(r.Err, node.ErrClosed)
	return controller.LogPosition{Partition: p, LastEpoch: r.LastEpoch, LogEndOffset: r.LogEndOffset, Transient: transient}, r.Err == nil
}

// reportLog describes the local replica for an election, or for a follower that has lost records.
// It runs on any goroutine.
func (d *controllerDriver) reportLog(q controller.AskReport) controller.ReportReply {
	p := q.Partition
	if d.s.cfg.kind.ReplacesReplicas && d.replicas.Pending(p) {
		return controller.ReportReply{ID: q.ID, Err: "the replica is about to be replaced"}
	}

	r := d.s.node.Report(p)
	if r.Err != nil {
		status, _ := d.s.node.Status(p) // zero unless the log is open
		return controller.ReportReply{
			ID: q.ID, LogEndOffset: status.LogEndOffset, LastEpoch: r.LastEpoch, Err: r.Err.Error(),
		}
	}

	return controller.ReportReply{
		ID:             q.ID,
		LogStartOffset: r.LogStartOffset,
		LogEndOffset:   r.LogEndOffset,
		LastEpoch:      r.LastEpoch,
		Repaired:       !d.s.node.Usable(p),
	}
}
