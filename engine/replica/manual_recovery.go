package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// This file implements manual recovery: an operator tells a follower to compare its log with the leader's by content
// and to catch up (CatchUp or Recover). Kafka has no such commands, and ordinary replication does not need them. With
// Config.Explicit they are the only way back into the ISR, so that each step can be shown separately, and a follower
// whose log diverges reports that instead of truncating.

// manualRecovery is the part of a follower's state that only CatchUp and Recover use.
type manualRecovery struct {
	command  *command
	verified bool    // Recover confirmed that this log matches the leader's; reset on a failure or truncation
	digests  Message // the leader's batch hashes, while they are being compared with the local log
}

// command tracks a CatchUp or Recover call in progress. Administrators issue both with "logbook recover".
type command struct {
	id          uint64
	recover     bool
	from        int64 // the logs are known to match below this offset
	verifying   bool  // true once fetching is done and the final comparison with the leader's log has begun
	awaitingISR bool  // the log has been verified, and the replica waits to be added to the ISR
	truncations int   // number of log truncations so far
}

// maxTruncations is how often one command may truncate the log before it fails.
const maxTruncations = 100

func (m *manualRecovery) running() bool { return m.command != nil }

// annotate tells the leader in a fetch request how far the recovery has come.
func (m *manualRecovery) annotate(fetch *Message) {
	fetch.CatchUp = m.running() && !m.command.awaitingISR
	fetch.Verified = m.verified
}

// beforeTruncate forgets what is known about the log from the given offset. It returns an error if the command has
// truncated too often.
func (m *manualRecovery) beforeTruncate(to int64) error {
	m.verified = false
	if !m.running() {
		return nil
	}
	m.command.truncations++
	if m.command.truncations > maxTruncations {
		return fmt.Errorf("replica: the log still diverges from the leader's after %d truncations", m.command.truncations)
	}
	m.command.from, m.command.verifying = min(m.command.from, to), false
	return nil
}

// afterTruncate keeps the next comparison from starting beyond the log end. Truncation removes whole batches, so the
// log may end earlier than requested.
func (m *manualRecovery) afterTruncate(logEnd int64) {
	if m.running() {
		m.command.from = min(m.command.from, logEnd)
	}
}

// beforeReset forgets what is known about the log, which restarts at the given offset.
func (m *manualRecovery) beforeReset(to int64) {
	m.verified = false
	if m.running() {
		m.command.from, m.command.verifying = to, false
	}
}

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

func (r *Replica) startCommand(now time.Time, cmd *command) []Effect {
	r.beginInput(now)
	switch {
	case r.follower == nil && r.assignment.Leader == r.cfg.ID:
		r.emit(Finished{cmd.id, fmt.Errorf("replica: broker %d is the leader in epoch %d; run this command on a follower",
			r.cfg.ID, r.assignment.LeaderEpoch)})
	case r.follower == nil:
		r.emit(Finished{cmd.id, &NotLeaderError{Leader: r.assignment.Leader, LeaderEpoch: r.assignment.LeaderEpoch}})
	default:
		r.finishCommand(ErrSuperseded)
		cmd.from = r.log.LogStartOffset
		r.follower.manual.command, r.follower.manual.verified = cmd, false
		r.resumeCommand()
	}
	return r.takeEffects()
}

// resumeCommand continues an interrupted CatchUp or Recover operation. It skips the part of the log that is already
// known to match the leader's.
func (r *Replica) resumeCommand() {
	cmd := r.follower.manual.command
	if cmd.awaitingISR {
		r.fetchNext()
		return
	}
	cmd.verifying = false
	r.requestDigests()
}

// requestDigests requests the hashes of the leader's batches, starting at the first offset not yet known to match.
func (r *Replica) requestDigests() {
	r.follower.phase, r.follower.pauseErr = comparing, nil
	r.sendRequest(Message{Kind: AskDigests, Offset: r.follower.manual.command.from})
}

func (r *Replica) handleDigests(m Message) {
	f := r.follower
	if f.manual.command == nil {
		return
	}
	// The leader may have deleted the oldest records. The comparison then starts at the first offset that it still has.
	if m.Offset > f.manual.command.from {
		if m.Offset > r.log.LogEndOffset {
			r.handleMismatch(r.log.LogEndOffset,
				fmt.Sprintf("the leader's log starts at offset %d, but the follower's ends at %d",
					m.LogStartOffset, r.log.LogEndOffset), m)
			return
		}
		f.manual.command.from = m.Offset
	}
	f.phase = storing
	r.emit(Compare{From: f.manual.command.from, Digests: m.Digests})
	f.manual.digests = m
}

// Compared tells a follower the result of comparing its log with the leader's. The two logs are identical below the
// offset matchEnd. If differs is true, they diverge at that offset.
func (r *Replica) Compared(now time.Time, matchEnd int64, differs bool, err error) []Effect {
	r.beginInput(now)
	if r.follower == nil || r.follower.manual.command == nil {
		return nil
	}
	f, m := r.follower, r.follower.manual.digests
	f.manual.digests = Message{}
	switch {
	case err != nil:
		r.pauseFetching(err)
	case differs:
		r.handleMismatch(matchEnd, "the batch digests differ", m)
	case matchEnd < r.log.LogEndOffset && matchEnd >= m.LogEndOffset:
		r.handleMismatch(matchEnd, fmt.Sprintf("the leader's log ends at offset %d, the follower's at %d",
			m.LogEndOffset, r.log.LogEndOffset), m)
	case matchEnd < r.log.LogEndOffset && len(m.Digests) > 0:
		f.manual.command.from = matchEnd
		r.requestDigests()
	case matchEnd < r.log.LogEndOffset:
		r.pauseFetching(fmt.Errorf(
			"replica: cannot compare logs: the leader sent no batch hashes for offsets [%d, %d)", matchEnd, m.LogEndOffset))
	default:
		r.handleMatch(matchEnd)
	}
	return r.takeEffects()
}

// handleMatch handles a comparison that found this log to be a prefix of the leader's.
func (r *Replica) handleMatch(same int64) {
	f := r.follower
	f.manual.command.from = same
	if f.manual.command.verifying {
		f.manual.command.awaitingISR, f.manual.verified = true, true
		if slices.Contains(r.assignment.ISR, r.cfg.ID) {
			r.finishCommand(nil) // the replica is already in the ISR, so it need not wait for the controller to add it
		}
	}
	r.fetchNext()
}

// handleMismatch handles a comparison that found the logs to diverge at the given offset.
func (r *Replica) handleMismatch(at int64, detail string, m Message) {
	f := r.follower
	if !f.manual.command.recover || f.manual.command.verifying {
		if f.manual.command.verifying {
			detail = "verification of the copied records failed: " + detail
		}
		r.pauseFetching(&DivergenceError{Leader: m.From, Follower: r.cfg.ID, Offset: at, Detail: detail})
		return
	}
	if m.Offset > r.log.LogEndOffset {
		r.resetLog(m.LogStartOffset)
		return
	}
	f.manual.command.from = at
	r.truncateLog(at)
}

func (r *Replica) finishCommand(err error) {
	if f := r.follower; f.manual.command != nil {
		r.emit(Finished{f.manual.command.id, err})
		f.manual.command = nil
	}
}

// startManually resumes the command in progress, or pauses until an operator issues one.
func (r *Replica) startManually() {
	if r.follower.manual.running() {
		r.resumeCommand()
		return
	}
	r.pauseFetching(errors.New("replica: not in the ISR; run `logbook recover` to rejoin it"))
}

// advanceCommand takes the next step of a command once the fetch response m has been applied.
func (r *Replica) advanceCommand(m Message) {
	c := r.follower.manual.command
	switch {
	case r.log.LogEndOffset < m.LogEndOffset || (c.recover && c.verifying):
		r.fetchNext()
	case c.recover:
		c.verifying = true
		r.requestDigests()
	default:
		r.finishCommand(nil)
		r.continueFetching(m)
	}
}

// completeRecovery ends a Recover command that was waiting for the follower to be added to the ISR.
func (r *Replica) completeRecovery() {
	if c := r.follower.manual.command; c != nil && c.awaitingISR {
		r.finishCommand(nil)
	}
}

func (r *Replica) failRecovery(why error) {
	r.follower.manual.verified = false
	r.finishCommand(why)
}

// mustCatchUp reports whether the leader must reject a follower's fetches until an admin tells the follower to catch
// up. This happens only when automatic follower recovery is disabled (Config.Explicit). It applies to a follower that
// failed to replicate a write, or that lacks records from an earlier leader epoch.
//
// isFirstFetch is true for the follower's first fetch that passes the log divergence check.
func (r *Replica) mustCatchUp(p *progress, m Message, isFirstFetch bool) bool {
	done := m.CatchUp || m.Verified || m.Offset >= r.log.LogEndOffset
	p.missed = r.cfg.Explicit && !done && (p.missed || (isFirstFetch && m.Offset < r.leader.epochStart))
	return p.missed
}

// needsCommand reports whether this follower must wait for an admin's command before fetching. That is the case if it
// is outside the ISR, automatic recovery is disabled and no command is running.
func (r *Replica) needsCommand() bool {
	return r.cfg.Explicit && !r.follower.manual.running() && !slices.Contains(r.assignment.ISR, r.cfg.ID)
}

// mayTruncate reports whether a follower may remove records that its leader does not have.
func (r *Replica) mayTruncate() bool {
	m := r.follower.manual
	return !r.cfg.Explicit || (m.running() && m.command.recover)
}
