package group

import (
	"maps"
	"slices"
	"time"
)

// prepareRebalance starts the join phase, or extends its deadline if it has already started.
func (g *Classic) prepareRebalance(now time.Time) {
	if g.state == Preparing {
		if g.delayUntil.IsZero() {
			g.deadline = later(g.deadline, now.Add(g.rebalanceTimeout()))
		}
		return
	}
	for _, m := range sortedByID(g.members) {
		if len(m.Assignment) > 0 {
			m.prevAssignment = m.Assignment
		}
		m.Assignment = nil
		if m.sync != 0 {
			g.reply(ClassicReply{ID: m.sync, Err: ErrRebalanceInProgress, Generation: g.generation, Member: m.ID})
			m.sync, m.expires = 0, now.Add(m.session) // the member could not send heartbeats while it waited
		}
	}
	g.state, g.deadline = Preparing, now.Add(g.rebalanceTimeout())
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (g *Classic) rebalanceTimeout() time.Duration {
	longest := time.Duration(0)
	for _, m := range g.members {
		longest = max(longest, m.rebalance)
	}
	return longest
}

// maybeCompleteJoin ends the join phase if all members have joined or none remain.
func (g *Classic) maybeCompleteJoin(now time.Time) {
	if g.state != Preparing {
		return
	}
	if len(g.members) == 0 {
		g.state, g.leader, g.protocol, g.deadline, g.delayUntil = Empty, "", "", time.Time{}, time.Time{}
		g.generation++
		g.changed = true
		return
	}
	for _, m := range g.members {
		if m.join == 0 {
			return
		}
	}
	if now.Before(g.delayUntil) {
		return
	}
	g.delayUntil = time.Time{}
	if len(g.pending) > 0 && now.Before(g.deadline) {
		return
	}
	g.completeJoin(now)
}

// completeJoin starts a new generation and answers the waiting JoinGroup requests. At least one request must be
// waiting.
func (g *Classic) completeJoin(now time.Time) {
	g.generation++
	g.state, g.deadline, g.delayUntil = Completing, now.Add(g.rebalanceTimeout()), time.Time{}
	g.protocol = g.selectProtocol()
	// The group leader computes the assignment, so it must be one of the members that have joined this rebalance.
	if leader := g.members[g.leader]; leader == nil || leader.join == 0 {
		isAbsent := func(m *classicMember) bool { return m.join == 0 }
		joined := slices.DeleteFunc(slices.Collect(maps.Values(g.members)), isAbsent)
		g.leader = slices.MinFunc(joined, byJoinOrder).ID
	}
	for _, m := range sortedByID(g.members) {
		m.expires = now.Add(m.session)
		if m.join != 0 {
			g.reply(g.joinReply(m))
			m.join = 0
		}
	}
}

// selectProtocol returns the protocol that most members prefer, among those that all of them support.
func (g *Classic) selectProtocol() string {
	votes := map[string]int{}
	ids := slices.Sorted(maps.Keys(g.members))
	for _, id := range ids {
		for _, p := range g.members[id].protocols {
			if !slices.ContainsFunc(ids, func(o string) bool { return !g.members[o].supports(p.Name) }) {
				votes[p.Name]++
				break
			}
		}
	}
	best := ""
	for _, name := range slices.Sorted(maps.Keys(votes)) {
		if best == "" || votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// Tick removes members whose session has expired, and ends a rebalance without the members that have not joined
// in time.
func (g *Classic) Tick(now time.Time) []ClassicReply {
	maps.DeleteFunc(g.pending, func(_ string, until time.Time) bool { return !now.Before(until) })
	for _, m := range sortedByID(g.members) {
		waits := m.join != 0 || m.sync != 0 // a member that awaits a JoinGroup or SyncGroup response does not expire
		if !waits && !now.Before(m.expires) {
			g.removeMember(now, m)
		}
	}
	if !g.deadline.IsZero() && !now.Before(g.deadline) {
		switch g.state {
		case Preparing:
			clear(g.pending)
			for _, m := range sortedByID(g.members) {
				if m.join == 0 && m.Instance == "" {
					g.removeMember(now, m)
				}
			}
			if g.hasParkedJoin() {
				g.completeJoin(now) // complete the rebalance without waiting for absent static members, which stay in the group
			} else {
				// Extend the rebalance, as Kafka does, because only absent static members remain and nobody can compute an
				// assignment. Wait at least a second, so that a tiny rebalance timeout cannot cause a busy loop.
				g.deadline = now.Add(max(g.rebalanceTimeout(), time.Second))
			}
		case Completing: // the leader sent no assignment in time; remove the members that sent no SyncGroup
			for _, m := range sortedByID(g.members) {
				if m.sync == 0 {
					g.removeMember(now, m)
				}
			}
			g.prepareRebalance(now)
		}
	}
	g.maybeCompleteJoin(now)
	return g.takeReplies()
}

func (g *Classic) hasParkedJoin() bool {
	for _, m := range g.members {
		if m.join != 0 {
			return true
		}
	}
	return false
}

// Next returns when Tick must be called, or the zero time if no timer is set.
func (g *Classic) Next() time.Time {
	next := time.Time{}
	if g.state == Preparing || g.state == Completing {
		next = g.deadline
	}
	sooner := func(t time.Time) {
		if next.IsZero() || t.Before(next) {
			next = t
		}
	}
	for _, until := range g.pending {
		sooner(until)
	}
	if !g.delayUntil.IsZero() {
		sooner(g.delayUntil)
	}
	for _, m := range g.members {
		if m.join == 0 && m.sync == 0 {
			sooner(m.expires)
		}
	}
	return next
}

// End fails all waiting JoinGroup and SyncGroup requests with err, for example when the coordinator moves.
func (g *Classic) End(err error) []ClassicReply {
	for _, m := range sortedByID(g.members) {
		for _, q := range []uint64{m.join, m.sync} {
			if q != 0 {
				g.reply(ClassicReply{ID: q, Err: err, Generation: -1})
			}
		}
		m.join, m.sync = 0, 0
	}
	return g.takeReplies()
}
