package replica

import (
	"fmt"
	"slices"
	"time"
)

// CatchUp makes a follower compare its whole log with the leader's and fetch the missing records. It emits Finished
// when the follower reaches the leader's log end offset. If the logs diverge, it fails with a *DivergenceError and
// changes nothing.
func (r *Replica) CatchUp(now time.Time, id uint64) []Effect {
	return r.startCommand(now, &command{id: id})
}

// Recover brings a follower back into the ISR. It compares the logs, truncates any divergent suffix, fetches the
// missing records and verifies them. It emits Finished when the controller has added the replica to the ISR.
func (r *Replica) Recover(now time.Time, id uint64) []Effect {
	return r.startCommand(now, &command{id: id, recover: true})
}

func (r *Replica) startCommand(now time.Time, j *command) []Effect {
	r.beginInput(now)
	switch {
	case r.follower == nil && r.assignment.Leader == r.cfg.ID:
		r.emit(Finished{j.id, fmt.Errorf("replica: broker %d is the leader in epoch %d; run this command on a follower", r.cfg.ID, r.assignment.LeaderEpoch)})
	case r.follower == nil:
		r.emit(Finished{j.id, &NotLeaderError{Leader: r.assignment.Leader, LeaderEpoch: r.assignment.LeaderEpoch}})
	default:
		r.finishCommand(ErrSuperseded)
		j.from = r.log.LogStartOffset
		r.follower.command, r.follower.verified = j, false
		r.resumeCommand()
	}
	return r.takeEffects()
}

// resumeCommand continues an interrupted CatchUp or Recover operation. It skips the part of the log that is already
// known to match the leader's.
func (r *Replica) resumeCommand() {
	j := r.follower.command
	if j.awaitingISR {
		r.fetchNext()
		return
	}
	j.verifying = false
	r.requestDigests()
}

// requestDigests requests the hashes of the leader's batches, starting at the first offset not yet known to match.
func (r *Replica) requestDigests() {
	r.follower.phase, r.follower.pauseErr = comparing, nil
	r.sendRequest(Message{Kind: AskDigests, Offset: r.follower.command.from})
}

func (r *Replica) handleDigests(m Message) {
	f := r.follower
	if f.command == nil {
		return
	}
	// The leader may have deleted the oldest records. The comparison then starts at the first offset that it still has.
	if m.Offset > f.command.from {
		if m.Offset > r.log.LogEndOffset {
			r.handleMismatch(r.log.LogEndOffset,
				fmt.Sprintf("the leader's log starts at offset %d, but the follower's ends at %d", m.LogStartOffset, r.log.LogEndOffset), m)
			return
		}
		f.command.from = m.Offset
	}
	f.phase = storing
	r.emit(Compare{From: f.command.from, Digests: m.Digests})
	f.digests = m
}

// Compared tells a follower the result of comparing its log with the leader's. The two logs are identical below the
// offset matchEnd. If differs is true, they diverge at that offset.
func (r *Replica) Compared(now time.Time, matchEnd int64, differs bool, err error) []Effect {
	r.beginInput(now)
	if r.follower == nil || r.follower.command == nil {
		return nil
	}
	f, m := r.follower, r.follower.digests
	f.digests = Message{}
	switch {
	case err != nil:
		r.pauseFetching(err)
	case differs:
		r.handleMismatch(matchEnd, "the batch digests differ", m)
	case matchEnd < r.log.LogEndOffset && matchEnd >= m.LogEndOffset:
		r.handleMismatch(matchEnd, fmt.Sprintf("the leader's log ends at offset %d, the follower's at %d", m.LogEndOffset, r.log.LogEndOffset), m)
	case matchEnd < r.log.LogEndOffset && len(m.Digests) > 0:
		f.command.from = matchEnd
		r.requestDigests()
	case matchEnd < r.log.LogEndOffset:
		r.pauseFetching(fmt.Errorf("replica: cannot compare logs: the leader sent no batch hashes for offsets [%d, %d)", matchEnd, m.LogEndOffset))
	default:
		r.handleMatch(matchEnd)
	}
	return r.takeEffects()
}

// handleMatch handles a comparison that found this log to be a prefix of the leader's.
func (r *Replica) handleMatch(same int64) {
	f := r.follower
	f.command.from = same
	if f.command.verifying {
		f.command.awaitingISR, f.verified = true, true
		if slices.Contains(r.assignment.ISR, r.cfg.ID) {
			r.finishCommand(nil) // the replica is already in the ISR, so it need not wait for the controller to add it
		}
	}
	r.fetchNext()
}

// handleMismatch handles a comparison that found the logs to diverge at the given offset.
func (r *Replica) handleMismatch(at int64, detail string, m Message) {
	f := r.follower
	if !f.command.recover || f.command.verifying {
		if f.command.verifying {
			detail = "verification of the copied records failed: " + detail
		}
		r.pauseFetching(&DivergenceError{Leader: m.From, Follower: r.cfg.ID, Offset: at, Detail: detail})
		return
	}
	if m.Offset > r.log.LogEndOffset {
		r.resetLog(m.LogStartOffset)
		return
	}
	f.command.from = at
	r.truncateLog(at)
}
