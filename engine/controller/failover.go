package controller

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// failover is the state of a Failover command in progress.
type failover struct {
	m       *Manual
	id      uint64
	p       Partition
	old     replica.Assignment
	reports []Report // each follower's log position, in order of broker id
	pending int
	leader  Report
	chosen  Report
	others  []Report // the other electable replicas, whose logs must still be compared with the new leader's
	isr     []replica.BrokerID
}

// Failover replaces a failed leader with the reachable ISR member that ManualConfig.Choose picks, on an admin's
// request. It fails if the other candidates' logs diverge from that member's. Unreachable replicas leave the ISR.
//
// Errors, reported asynchronously in Done.Err: *UnknownPartitionError, *LeaderStillAvailableError,
// *NoEligibleReplicaError, *DivergenceError, *StaleError, and metadata write errors. After *metadata.UnsettledError
// the outcome is unknown; after any other error the leader is unchanged.
func (m *Manual) Failover(now time.Time, id uint64, p Partition) []Effect {
	m.beginInput(now)
	f := &failover{m: m, id: id, p: p}
	old, ok := m.image.Assignment(p)
	switch {
	case !m.ownsLog():
		f.fail(&BrokerError{fmt.Sprintf("this broker is not the controller; send the request to broker %d", m.cfg.At)})
	case !ok:
		f.fail(&UnknownPartitionError{p})
	default:
		f.old = old
		f.requestReports()
	}
	return m.takeEffects()
}

func (f *failover) fail(err error) { f.m.emit(Done{ID: f.id, Err: err}) }

// requestReports requests the log position of every replica.
func (f *failover) requestReports() {
	ids := slices.Sorted(slices.Values(f.old.Replicas))
	f.pending = len(ids)
	for _, id := range ids {
		if id != f.old.Leader {
			f.reports = append(f.reports, Report{Broker: id})
		}
	}
	for _, id := range ids {
		f.m.sendRequest(id, f.m.cfg.ProbeTimeout, func(call uint64) Message { return AskReport{call, f.p} }, func(reply Message, failed string) {
			r := Report{Broker: id}
			if q, ok := reply.(ReportReply); !ok {
				r.Err = &UnreachableError{Broker: id, Why: failed}
			} else {
				r.LogStartOffset, r.LogEndOffset, r.LastEpoch = q.LogStartOffset, q.LogEndOffset, q.LastEpoch
				if q.Err != "" {
					r.Err = errors.New(q.Err)
				}
			}
			f.handleReport(r)
		})
	}
}

func (f *failover) handleReport(r Report) {
	if r.Broker == f.old.Leader {
		f.leader = r
	}
	for i := range f.reports {
		if f.reports[i].Broker == r.Broker {
			f.reports[i] = r
		}
	}
	f.pending--
	if f.pending == 0 {
		f.chooseLeader()
	}
}

func (f *failover) chooseLeader() {
	if f.old.Leader != replica.None && f.leader.Err == nil {
		f.fail(&LeaderStillAvailableError{Partition: f.p, Leader: f.old.Leader})
		return
	}
	candidates, reasons := Candidates(f.old, f.reports)
	chosen := f.m.cfg.Choose(f.old.Clone(), slices.Clone(f.reports))
	if chosen == replica.None {
		f.fail(&NoEligibleReplicaError{Partition: f.p, Leader: f.old.Leader, Reasons: reasons})
		return
	}
	if !slices.Contains(candidates, chosen) {
		f.fail(fmt.Errorf("controller: the election policy chose broker %d, which is not eligible: %s", chosen, reasons[chosen]))
		return
	}
	f.isr = candidates
	for _, r := range f.reports {
		switch {
		case r.Broker == chosen:
			f.chosen = r
		case slices.Contains(candidates, r.Broker):
			f.others = append(f.others, r)
		}
	}
	f.compareNext()
}

// compareNext checks the log of the next reachable ISR member for conflicts with the new leader's log. When all have
// been checked, it commits the election.
func (f *failover) compareNext() {
	if len(f.others) == 0 {
		f.commitElection()
		return
	}
	other := f.others[0]
	f.others = f.others[1:]
	f.compareFrom(other, max(f.chosen.LogStartOffset, other.LogStartOffset), min(f.chosen.LogEndOffset, other.LogEndOffset))
}

// digestsPerRequest is the number of batch hashes to request at a time when comparing two replicas' logs.
const digestsPerRequest = 4096

func (f *failover) compareFrom(other Report, at, end int64) {
	if at >= end {
		f.compareNext()
		return
	}
	f.requestDigests(f.chosen.Broker, at, func(ours []commitlog.FrameDigest) {
		f.requestDigests(other.Broker, at, func(theirs []commitlog.FrameDigest) {
			same := min(len(ours), len(theirs))
			for i := range same {
				if ours[i] != theirs[i] {
					f.failDiverged(other, max(at, min(ours[i].BaseOffset, theirs[i].BaseOffset)))
					return
				}
			}
			if same == 0 {
				f.failDiverged(other, at)
				return
			}
			f.compareFrom(other, ours[same-1].NextOffset, end)
		})
	})
}

func (f *failover) failDiverged(other Report, at int64) {
	first, second := min(f.chosen.Broker, other.Broker), max(f.chosen.Broker, other.Broker)
	f.fail(&DivergenceError{Partition: f.p, First: first, Second: second, Offset: at})
}

func (f *failover) requestDigests(id replica.BrokerID, from int64, then func([]commitlog.FrameDigest)) {
	request := func(call uint64) Message { return AskDigests{call, f.p, from, digestsPerRequest} }
	f.m.sendRequest(id, f.m.cfg.RequestTimeout, request, func(reply Message, failed string) {
		r, ok := reply.(DigestsReply)
		if !ok {
			f.fail(fmt.Errorf("controller: comparing the logs of the leader candidates: %w", &UnreachableError{Broker: id, Why: failed}))
			return
		}
		if r.Err != "" {
			f.fail(fmt.Errorf("controller: comparing the logs of the leader candidates: broker %d cannot read its log: %s", id, r.Err))
			return
		}
		then(r.Digests)
	})
}

func (f *failover) commitElection() {
	next := f.old.Clone()
	f.m.enqueueChange(&change{
		build: func(image *metadata.Image) ([]metadata.Record, error) {
			epoch, err := NextEpoch(f.old.LeaderEpoch)
			if err != nil {
				return nil, err
			}
			next.Version++
			next.LeaderEpoch, next.Leader, next.ISR = epoch, f.chosen.Broker, f.isr
			if now, _ := image.Assignment(f.p); now.Version != f.old.Version {
				return nil, &StaleError{Partition: f.p, Proposed: next, Present: now}
			}
			return []metadata.Record{assignmentRecord(image, f.p, next)}, nil
		},
		done: func(err error) {
			if err != nil {
				f.fail(err)
				return
			}
			f.m.emit(Done{ID: f.id, Failover: FailoverResult{
				Partition: f.p, Old: f.old.Leader, New: f.chosen.Broker, LeaderEpoch: next.LeaderEpoch, LogEndOffset: f.chosen.LogEndOffset, ISR: f.isr,
			}})
		},
	})
}
