package replica

import "slices"

// This file implements a teaching mode (Config.Explicit) that turns off automatic follower recovery, so that each step
// can be shown separately. A follower catches up and rejoins the ISR only on an admin's command (CatchUp or Recover).
// If its log diverges from the leader's, it reports that instead of truncating automatically.

// mustCatchUp reports whether the leader must reject a follower's fetches until an admin tells the follower to catch
// up. This happens only when automatic follower recovery is disabled (Config.Explicit). It applies to a follower that
// failed to replicate a write, or that lacks records from an earlier leader epoch.
//
// isFirstFetch is true for the follower's first fetch that passes the log divergence check.
func (r *Replica) mustCatchUp(p *progress, m Message, isFirstFetch bool) bool {
	done := m.CatchUp || m.Verified || m.Offset >= r.log.LogEndOffset
	p.missed = r.cfg.Explicit && !done && (p.missed || isFirstFetch && m.Offset < r.leader.epochStart)
	return p.missed
}

// needsCommand reports whether this follower must wait for an admin's command before fetching. That is the case if it
// is outside the ISR and automatic recovery is disabled.
func (r *Replica) needsCommand() bool {
	return r.cfg.Explicit && !slices.Contains(r.assignment.ISR, r.cfg.ID)
}

// mayTruncate reports whether a follower may remove records that its leader does not have.
func (r *Replica) mayTruncate() bool {
	return !r.cfg.Explicit || r.follower.command != nil && r.follower.command.recover
}
