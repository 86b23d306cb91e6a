package replica

import (
	"fmt"
	"slices"
	"time"
)

// Acks says when a write is acknowledged.
type Acks int

const (
	// AllInSync is a fail-fast variant of Kafka's acks=all. It acknowledges once every in-sync replica has the record and
	// min.insync.replicas is met. If a replica fails, the write fails with a *ReplicationError instead of waiting for the
	// ISR to shrink. A follower that is truncating its log has not failed.
	AllInSync Acks = iota
	// OnLeader acknowledges once the leader has stored the record, like Kafka's acks=1. A failover may lose it.
	OnLeader
	// Quorum is Kafka's acks=all, not a majority vote. It acknowledges once the high watermark passes the record and
	// min.insync.replicas is met. If a replica fails, the write waits for the ISR to shrink.
	Quorum
)

func (a Acks) String() string {
	switch a {
	case AllInSync:
		return "all"
	case OnLeader:
		return "leader"
	case Quorum:
		return "quorum"
	}
	return fmt.Sprintf("acks(%d)", int(a))
}

// Setting returns the level in Kafka's words, such as "acks=all", for reports and tables.
func (a Acks) Setting() string {
	switch a {
	case AllInSync:
		return "acks=all (fail fast)"
	case OnLeader:
		return "acks=1"
	case Quorum:
		return "acks=all"
	}
	return a.String()
}

// ParseAcks parses an acknowledgement level: "all", "leader" or "quorum".
func ParseAcks(s string) (Acks, error) {
	for _, a := range []Acks{AllInSync, OnLeader, Quorum} {
		if s == a.String() {
			return a, nil
		}
	}
	return 0, fmt.Errorf("invalid acks %q: must be all, leader or quorum", s)
}

// Write is an append to the leader's log that awaits acknowledgement.
type Write struct {
	ID                     uint64 // chosen by the caller, to identify the write when its result is reported
	Acks                   Acks
	BaseOffset, NextOffset int64 // half-open offset range
	deadline               time.Time
}

// CheckWrite returns an error if a write cannot be accepted now. Call it before appending.
//
// Errors: *NotLeaderError, *NotEnoughReplicasError, or the error of a failed StartEpoch.
func (r *Replica) CheckWrite(acks Acks) error {
	switch {
	case r.role == Starting && r.leader.startErr != nil:
		return r.leader.startErr
	case r.role != Leader:
		return &NotLeaderError{Leader: r.assignment.Leader, LeaderEpoch: r.assignment.LeaderEpoch}
	case acks != OnLeader:
		return r.checkMinISR(false)
	}
	return nil
}

func (r *Replica) minISR() int {
	if r.cfg.MinISR != nil {
		return r.cfg.MinISR(r.assignment.Countable())
	}
	return min(r.cfg.MinInSync, r.assignment.Countable())
}

// Appended tells the leader that writes are stored in its log. The leader emits a Done value for each write once the
// write is acknowledged or fails.
//
// Pass all writes of a group commit in one call, so that followers also receive and fsync them together.
func (r *Replica) Appended(now time.Time, writes ...Write) []Effect {
	r.beginInput(now)
	for _, w := range writes {
		r.log.LogEndOffset = max(r.log.LogEndOffset, w.NextOffset)
		if r.role != Leader {
			r.emit(Done{w.ID, ErrLeadershipLost})
			continue
		}
		if r.cfg.WriteTimeout > 0 {
			w.deadline = now.Add(r.cfg.WriteTimeout)
		}
		r.leader.writes = append(r.leader.writes, &w)
	}
	r.advanceLeader()
	return r.takeEffects()
}

// completeWrites acknowledges or fails the writes whose outcome is known. minLogEnd is the lowest log end offset among
// the current and proposed ISR members; the high watermark can be lower.
func (r *Replica) completeWrites(minLogEnd int64) {
	r.leader.writes = slices.DeleteFunc(r.leader.writes, func(w *Write) bool {
		done, err := r.writeResult(w, minLogEnd)
		if done {
			r.emit(Done{w.ID, err})
		}
		return done
	})
}

func (r *Replica) writeResult(w *Write, minLogEnd int64) (done bool, err error) {
	switch w.Acks {
	case OnLeader:
		return true, nil
	case Quorum:
		safe := r.hw
		if r.assignment.hasEligibleLeaders() {
			// The high watermark is frozen while there are eligible leader replicas (KIP-966). Wait only until the ISR
			// members hold the write; checkMinISR then fails it.
			safe = minLogEnd
		}
		if safe < w.NextOffset {
			return false, nil
		}
		return true, r.checkMinISR(true)
	}
	lacking, waiting := r.followersMissing(w)
	if waiting {
		return false, nil
	}
	if err := r.replicationError(w, lacking); err != nil {
		return true, err
	}
	return true, r.checkMinISR(true)
}

// checkMinISR returns an error if the ISR is below min.insync.replicas. It also does so while a
// replica outside the ISR is eligible to lead (KIP-966), because that replica could be elected
// without having the write.
//
// A write is checked again before it is acknowledged. The ISR may have shrunk to the leader alone
// meanwhile, which moves the high watermark past a record that one disk failure would lose.
func (r *Replica) checkMinISR(stored bool) error {
	required := r.minISR()
	if r.assignment.hasEligibleLeaders() {
		required = max(required, len(r.assignment.ISR)+1)
	}
	if len(r.assignment.ISR) < required {
		return &NotEnoughReplicasError{ISR: slices.Clone(r.assignment.ISR), Min: required, Stored: stored}
	}
	return nil
}

// followersMissing returns the in-sync followers that have not replicated the write, with a reason for each. The
// waiting result is true if at least one of them may still replicate it.
func (r *Replica) followersMissing(w *Write) (failed map[BrokerID]string, waiting bool) {
	failed = map[BrokerID]string{}
	for _, id := range r.maximalISR() {
		p := r.leader.followers[id]
		switch {
		case p == nil || (p.matches && p.end >= w.NextOffset):
		case p.failed != "":
			failed[id] = p.failed
			if p.mustTruncate() && !r.cfg.Explicit { // the follower truncates on its own, and then fetches again
				waiting = true
			}
		default:
			failed[id] = "no response yet"
			waiting = true
		}
	}
	return failed, waiting
}

func (r *Replica) replicationError(w *Write, failed map[BrokerID]string) error {
	if len(failed) == 0 {
		return nil
	}
	for id := range failed {
		r.leader.followers[id].missed = true
	}
	return &ReplicationError{Offset: w.BaseOffset, Failed: failed}
}

// expireWrites completes the writes whose deadline has passed. They stay in the log and may yet be
// committed, so an error does not tell the producer that its write is gone.
func (r *Replica) expireWrites() {
	r.leader.writes = slices.DeleteFunc(r.leader.writes, func(w *Write) bool {
		if w.deadline.IsZero() || r.now.Before(w.deadline) {
			return false
		}
		lacking, _ := r.followersMissing(w)
		err := r.replicationError(w, lacking)
		if err == nil {
			err = r.checkMinISR(true)
		}
		r.emit(Done{w.ID, err})
		return true
	})
}

// FailPendingWrites fails all pending writes with ErrLeadershipLost. Call it when another broker
// may have become leader.
func (r *Replica) FailPendingWrites(now time.Time) []Effect {
	r.beginInput(now)
	r.failWrites()
	return r.takeEffects()
}

func (r *Replica) failWrites() {
	if r.leader != nil {
		for _, w := range r.leader.writes {
			r.emit(Done{w.ID, ErrLeadershipLost})
		}
		r.leader.writes = nil
	}
}

// Abandon times out a pending write immediately. The write fails with a *ReplicationError if an in-sync follower has
// not replicated it yet.
func (r *Replica) Abandon(now time.Time, id uint64) []Effect {
	r.beginInput(now)
	if r.leader == nil {
		return nil
	}
	for _, w := range r.leader.writes {
		if w.ID == id {
			w.deadline = now
		}
	}
	r.expireWrites()
	return r.takeEffects()
}
