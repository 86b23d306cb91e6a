package replica

import (
	"slices"
	"time"
)

// The leader proposes ISR changes and the controller commits them, as with Kafka's AlterPartition. At most one
// proposal is in flight.
//
// A leader never drops a follower on its own. The controller elects from its own copy of the ISR, so
// it could choose that follower, and every record committed without it would be lost.

func (r *Replica) proposeISR() {
	if r.leader.proposed != nil || r.now.Before(r.leader.retryAt) {
		return
	}
	next, changed := r.assignment.Clone(), false
	for _, id := range r.assignment.Replicas {
		p := r.leader.followers[id]
		if p == nil {
			continue
		}
		at := slices.Index(next.ISR, id)
		switch {
		case at < 0 && r.canJoinISR(p) && !r.now.Before(p.proposeAfter):
			if !p.proposeAfter.IsZero() && r.cfg.Fenced != nil && r.cfg.Fenced(id) {
				p.proposeAfter = r.now.Add(r.cfg.Retry)
				continue
			}
			next.ISR, changed = append(next.ISR, id), true
		case at >= 0 && r.isLagging(p):
			next.ISR, changed = slices.Delete(next.ISR, at, at+1), true
		}
	}
	if !changed && !r.hasUnresolvedProposal() {
		return
	}
	slices.Sort(next.ISR)
	next.Version++
	r.leader.proposed = &next
	r.emit(Propose{next.Clone()})
}

// hasUnresolvedProposal reports whether the leader is unsure if the controller committed an earlier ISR change. The
// leader then proposes again: once a new proposal commits, no earlier one can take effect.
func (r *Replica) hasUnresolvedProposal() bool {
	return len(r.leader.unresolved) > 0 && r.cfg.Retry > 0
}

// canJoinISR reports whether a follower may join the ISR. A member can be elected at any moment, so
// it must have every committed record. Reaching the high watermark is not enough, because a new
// leader's may trail what its predecessor committed; hence epochStart. The follower must also have
// the log start offset, or its election would bring deleted records back.
func (r *Replica) canJoinISR(p *progress) bool {
	complete := p.matches && p.end >= r.hw && p.end >= r.leader.epochStart
	return complete && p.knownStart >= r.log.LogStartOffset &&
		p.failed == "" && (p.verified || !r.cfg.Explicit) && !r.isLagging(p)
}

// isLagging reports whether a follower has not caught up within LagTimeout, or is disconnected.
func (r *Replica) isLagging(p *progress) bool {
	if r.cfg.LagTimeout == 0 {
		return false
	}
	if p.parked != nil && p.parked.Offset >= r.log.LogEndOffset {
		p.caughtUpAt = r.now // a follower that long-polls at the log end offset is caught up
	}
	return r.now.Sub(p.caughtUpAt) > r.cfg.LagTimeout || r.isDisconnected(p)
}

func (r *Replica) isDisconnected(p *progress) bool {
	timeout := r.cfg.UnreachableTimeout
	return timeout > 0 && !p.disconnectedAt.IsZero() && r.now.Sub(p.disconnectedAt) > timeout
}

// backOffOmitted delays the next attempt to add followers that the controller has just left out of the ISR, for
// example because they are fenced.
func (l *leaderState) backOffOmitted(a Assignment, until time.Time) {
	if l.proposed == nil {
		return
	}
	for _, id := range l.proposed.ISR {
		if p := l.followers[id]; p != nil && !slices.Contains(a.ISR, id) {
			p.proposeAfter = until
		}
	}
}

// Rejected tells the leader that its proposed ISR change failed.
//
// If unsure is true, the controller may have committed the change anyway, for example because only the response was
// lost, or a failed metadata write still reached the disk. Until the next metadata update, the leader then waits for
// the members of both the old and the proposed ISR before it commits records. A later rejection does not end that
// wait, because it says nothing about the earlier proposal.
func (r *Replica) Rejected(now time.Time, version int64, why string, unsure bool) []Effect {
	r.beginInput(now)
	if r.leader == nil || r.leader.proposed == nil || r.leader.proposed.Version != version {
		return nil
	}
	for _, id := range r.leader.proposed.ISR {
		p := r.leader.followers[id]
		if p == nil || slices.Contains(r.assignment.ISR, id) {
			continue
		}
		p.verified = false
		if p.parked != nil {
			r.rejectRequest(*p.parked, NotActive, why)
			p.parked = nil
		} else {
			p.rejected = why
		}
	}
	if unsure {
		r.leader.unresolved = append(r.leader.unresolved, r.leader.proposed.ISR...)
		slices.Sort(r.leader.unresolved)
		r.leader.unresolved = slices.Compact(r.leader.unresolved)
	}
	r.leader.proposed = nil
	r.leader.retryAt = now.Add(r.cfg.Retry)
	r.advanceLeader()
	return r.takeEffects()
}
