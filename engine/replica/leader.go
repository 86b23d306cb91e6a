package replica

import (
	"slices"
	"time"
)

// leaderState is a leader's state for one leader epoch.
type leaderState struct {
	// followers has every replica but the leader. A change of replicas starts a new epoch.
	followers map[BrokerID]*progress
	// writes are in the leader's log, and their result has not been reported yet.
	writes []*Write
	// proposed is the ISR change that awaits the controller's answer, or nil.
	// Invariant: proposed.Version == Replica.assignment.Version + 1.
	proposed *Assignment
	// unresolved has the members of proposed ISRs that the controller may or may not have committed.
	// Invariant: every replica that the controller may consider in sync is in the ISR, in
	// proposed.ISR or in unresolved; see maximalISR.
	unresolved []BrokerID
	retryAt    time.Time // earliest time for the next ISR proposal
	// epochStart is the log end offset when the epoch began. The previous leader may have committed
	// any record below it, even one above this replica's high watermark.
	epochStart int64
	startErr   error // why the new leader epoch could not be written to the log
}

// progress is the leader's view of one follower. It is rebuilt from fetches in each leader epoch.
type progress struct {
	// matches is true if the follower's log is known to be a prefix of the leader's. It is false
	// before the follower's first fetch in this epoch and while the follower truncates. An ISR member
	// then holds back the high watermark, because its offsets may hold other records.
	matches bool
	// end is the follower's log end offset, and is valid only if matches is true. It can decrease,
	// because a restarted follower may have lost records that were not fsynced.
	end    int64
	failed string // why the follower cannot replicate, for use in error messages; empty if healthy

	// seq is the sequence number of the follower's latest request. It only increases.
	seq uint64
	// parked is a fetch that waits for records (a long poll), or nil.
	// Invariant: it is the follower's latest request, and has passed the divergence check.
	parked   *Message
	deadline time.Time // when to answer the waiting fetch even if there are no new records

	// These fields determine whether the follower is lagging.
	caughtUpAt     time.Time // when the follower was last at the leader's log end offset
	lastFetch      time.Time
	lastEnd        int64     // the leader's log end offset at the time of the follower's previous fetch
	disconnectedAt time.Time // when the connection was lost; zero while connected

	// These fields track whether the follower has deleted the records that the leader has.
	sentStart  int64 // log start offset in the latest fetch response
	knownStart int64 // sentStart at the follower's latest fetch, before which it has applied it

	// These fields determine when the follower may join the ISR.
	proposeAfter time.Time // earliest time to propose this follower for the ISR again
	rejected     string    // why the controller refused to add the follower to the ISR; sent in the next fetch response
	// missed is true if the follower has missed records and must wait for an admin's catch-up command. It is used only
	// when automatic catch-up is off (Config.Explicit).
	missed bool
	// verified is true once a Recover command has checked the follower's log against the leader's. When automatic
	// catch-up is off (Config.Explicit), only a verified follower may join the ISR.
	verified bool
}

// These values of progress.failed mean that the follower has been told to truncate or reset its log.
const (
	logDiverges      = "log diverges from the leader's"
	offsetOutOfRange = "fetch offset is out of range"
)

func (p *progress) mustTruncate() bool {
	return p.failed == logDiverges || p.failed == offsetOutOfRange
}

func newLeaderState(r *Replica) *leaderState {
	l := &leaderState{followers: map[BrokerID]*progress{}}
	for _, id := range r.assignment.Replicas {
		if id != r.cfg.ID {
			l.followers[id] = &progress{caughtUpAt: r.now}
		}
	}
	return l
}

func (r *Replica) becomeLeader() {
	r.role, r.leader.epochStart = Leader, r.log.LogEndOffset
	for _, id := range r.assignment.Replicas {
		if id != r.cfg.ID {
			r.emit(Send{Message{Kind: Lead, From: r.cfg.ID, To: id, LeaderEpoch: r.assignment.LeaderEpoch}})
		}
	}
	r.advanceLeader()
}

// handleRequest handles a follower's fetch, or its request for batch digests.
//
// A fetch acknowledges all records below its offset, so only the latest one of the current epoch
// counts. The follower may have truncated since it sent an earlier one, and the leader would commit
// records that the follower no longer has.
func (r *Replica) handleRequest(m Message) {
	var p *progress
	if r.role == Leader {
		p = r.leader.followers[m.From]
	}
	switch {
	case r.role != Leader || m.LeaderEpoch != r.assignment.LeaderEpoch:
		r.rejectRequest(m, NotLeading, "")
		return
	case p == nil:
		r.rejectRequest(m, NotReplica, "")
		return
	case m.Seq <= p.seq:
		// Tell the follower the highest number seen, so that after a restart it can continue from there.
		r.emit(Send{Message{
			Kind: Refused, From: r.cfg.ID, To: m.From, LeaderEpoch: r.assignment.LeaderEpoch, Seq: m.Seq,
			Offset: int64(p.seq), Reason: OldRequest,
		}})
		return
	}
	p.seq, p.parked, p.disconnectedAt = m.Seq, nil, time.Time{}
	if m.Kind == AskDigests {
		r.emit(SendDigests{Message{
			Kind: Digests, From: r.cfg.ID, To: m.From, LeaderEpoch: r.assignment.LeaderEpoch, Seq: m.Seq,
			Offset: max(m.Offset, r.log.LogStartOffset), LogStartOffset: r.log.LogStartOffset, LogEndOffset: r.log.LogEndOffset,
		}, r.cfg.MaxDigests})
		return
	}
	r.handleFetch(p, m)
	r.advanceLeader()
}

func (r *Replica) rejectRequest(m Message, reason Reason, detail string) {
	r.emit(Send{Message{
		Kind: Refused, From: r.cfg.ID, To: m.From, LeaderEpoch: m.LeaderEpoch, Seq: m.Seq, Reason: reason, Detail: detail,
		Offset: r.log.FirstOffset, LogStartOffset: r.log.LogStartOffset, LogEndOffset: r.log.LogEndOffset,
	}})
}

// handleFetch handles a follower's fetch. A valid fetch is held as a long poll until there are new records or the
// maximum wait (Config.Heartbeat) has passed.
func (r *Replica) handleFetch(p *progress, m Message) {
	first := !p.matches
	switch {
	case m.Failed != "": // the follower reports a disk error
		p.failed = m.Failed
	case p.rejected != "":
		r.rejectRequest(m, NotActive, p.rejected)
		p.rejected, p.verified = "", false
	case !r.validateFetchOffset(p, m): // the fetch offset is invalid, and the follower has already been sent the error
	case r.mustCatchUp(p, m, first):
		p.failed = "lagging; needs a catch-up command"
		r.rejectRequest(m, Behind, "")
	default:
		r.parkFetch(p, m)
	}
}

// validateFetchOffset reports whether a follower can continue from its fetch offset, and updates the follower's
// progress. A follower whose log diverges is told where to truncate. One that is out of range is told the leader's
// first offset.
func (r *Replica) validateFetchOffset(p *progress, m Message) bool {
	epoch, end, ok := r.matchEpoch(m)
	p.matches = ok
	switch {
	case ok:
		p.end, p.verified = m.Offset, m.Verified
	case m.Offset < r.log.FirstOffset || m.LastEpoch < 0 || end < r.log.LogStartOffset:
		p.failed = offsetOutOfRange
		r.rejectRequest(m, OutOfRange, "")
	default:
		p.failed = logDiverges
		r.emit(Send{Message{
			Kind: Diverging, From: r.cfg.ID, To: m.From, LeaderEpoch: r.assignment.LeaderEpoch, Seq: m.Seq, LastEpoch: epoch,
			EpochEnd: end, LogStartOffset: r.log.LogStartOffset, LogEndOffset: r.log.LogEndOffset,
		}})
	}
	return ok
}

// parkFetch holds a fetch as a long poll, which advanceLeader answers later, and updates the follower's lag.
func (r *Replica) parkFetch(p *progress, m Message) {
	p.failed, p.knownStart = "", p.sentStart
	switch {
	case m.Offset >= r.log.LogEndOffset:
		p.caughtUpAt = r.now
	case m.Offset >= p.lastEnd && !p.lastFetch.IsZero():
		// The follower has reached the log end offset that the leader had at the previous fetch, so count it as caught up at
		// that time. Under constant writes, even a healthy follower may never reach the current log end.
		p.caughtUpAt = p.lastFetch
	}
	p.lastEnd, p.lastFetch = r.log.LogEndOffset, r.now
	p.parked, p.deadline = &m, time.Time{}
	if r.cfg.Heartbeat > 0 {
		p.deadline = r.now.Add(r.cfg.Heartbeat)
	}
	if m.CatchUp && m.Offset >= r.log.LogEndOffset {
		// An admin's catch-up command is waiting to learn that the follower has reached the log end, so skip the long poll.
		r.answerFetch(p)
	}
}

// matchEpoch uses leader epochs to check whether a follower's log is a prefix of the leader's. It also returns the
// leader's latest epoch that does not exceed the follower's, and that epoch's end offset.
//
// Lengths alone would not do: a former leader can have other records at the same offsets. But an
// epoch has one leader, which writes each offset once, so two logs that have the same epoch at an
// offset agree up to there.
func (r *Replica) matchEpoch(m Message) (epoch int32, end int64, ok bool) {
	if m.Offset < r.log.FirstOffset {
		return 0, 0, false
	}
	if m.LastEpoch < 0 {
		return -1, r.log.LogEndOffset, m.Offset <= r.log.LogEndOffset
	}
	epoch, end = r.log.EpochEnd(m.LastEpoch)
	return epoch, end, epoch == m.LastEpoch && end >= m.Offset
}

// advanceLeader runs after every change of the leader's state. It advances the high watermark, completes writes,
// answers waiting fetches and proposes ISR changes.
func (r *Replica) advanceLeader() {
	if r.role != Leader {
		return
	}
	lowest := r.log.LogEndOffset
	for _, id := range r.maximalISR() {
		if p := r.leader.followers[id]; p != nil {
			if !p.matches {
				lowest = 0
			}
			lowest = min(lowest, p.end)
		}
	}
	// Do not advance the high watermark while there are eligible leader replicas (ELR, KIP-966). They are outside the ISR
	// but may be elected, so they must have every committed record.
	if !r.assignment.hasEligibleLeaders() {
		r.raiseHighWatermark(lowest)
	}
	r.completeWrites(lowest)
	for _, id := range r.assignment.Replicas {
		if p := r.leader.followers[id]; p != nil && p.parked != nil && r.canAnswerFetch(p) {
			r.answerFetch(p)
		}
	}
	r.proposeISR()
}

// canAnswerFetch reports whether a follower's waiting fetch can be answered: there are new records, a
// new log start offset, or a new high watermark for a follower that serves consumers.
func (r *Replica) canAnswerFetch(p *progress) bool {
	fetch := p.parked
	return fetch.fetchOffset() < r.log.LogEndOffset || p.sentStart < r.log.LogStartOffset ||
		(fetch.Readers && fetch.HighWatermark < r.hw)
}

// maximalISR returns the replicas that bound the high watermark: the ISR plus the additions
// of any proposal whose outcome is unknown (KIP-497). The controller may already have committed one.
// If it elected that replica, any record committed without it would be lost.
func (r *Replica) maximalISR() []BrokerID {
	ids := slices.Concat(r.assignment.ISR, r.leader.unresolved)
	if r.leader.proposed != nil {
		ids = append(ids, r.leader.proposed.ISR...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (m *Message) fetchOffset() int64 { return max(m.Offset, m.NextOffset) }

// answerFetch responds to a follower's waiting fetch with batches, or with only the high watermark if the follower is
// at the log end.
func (r *Replica) answerFetch(p *progress) {
	m, end := p.parked, r.log.LogEndOffset
	p.parked, p.sentStart = nil, r.log.LogStartOffset
	reply := Message{
		Kind: Frames, From: r.cfg.ID, To: m.From, LeaderEpoch: r.assignment.LeaderEpoch, Seq: m.Seq,
		Offset: m.fetchOffset(), NextOffset: m.fetchOffset(),
		HighWatermark: r.hw, LogStartOffset: r.log.LogStartOffset, LogEndOffset: end,
	}
	if m.fetchOffset() >= end {
		r.emit(Send{reply})
		return
	}
	r.emit(SendFrames{reply, r.cfg.MaxBytes})
}

func (r *Replica) tickLeader() {
	r.expireWrites()
	for _, id := range r.assignment.Replicas {
		p := r.leader.followers[id]
		if p != nil && p.parked != nil && !p.deadline.IsZero() && !r.now.Before(p.deadline) {
			r.answerFetch(p)
		}
	}
	r.advanceLeader()
}

func (r *Replica) nextLeaderTick() time.Time {
	var next time.Time
	sooner := func(t time.Time) {
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	for id, p := range r.leader.followers {
		if p.parked != nil {
			sooner(p.deadline)
		}
		if r.now.Before(p.proposeAfter) {
			sooner(p.proposeAfter)
		}
		if r.cfg.LagTimeout > 0 && slices.Contains(r.assignment.ISR, id) && r.leader.proposed == nil {
			sooner(p.caughtUpAt.Add(r.cfg.LagTimeout + 1))
			if r.cfg.UnreachableTimeout > 0 && !p.disconnectedAt.IsZero() {
				sooner(p.disconnectedAt.Add(r.cfg.UnreachableTimeout + 1))
			}
		}
	}
	for _, w := range r.leader.writes {
		sooner(w.deadline)
	}
	if r.leader.proposed == nil && r.hasUnresolvedProposal() {
		sooner(r.leader.retryAt)
	}
	if next.Before(r.leader.retryAt) && !next.IsZero() {
		// Postpone the tick until the backoff between ISR proposals has ended.
		next = r.leader.retryAt
	}
	return next
}
