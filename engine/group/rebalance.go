package group

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

func (g *Group) handleJoin(now time.Time, r Request) {
	if err := r.checkJoin(); err != nil {
		g.reject(r, err)
		return
	}
	assignor, err := AssignorByName(r.Assignor)
	if err != nil {
		g.reject(r, err)
		return
	}
	if g.assignor != nil && g.assignor != assignor && g.countOtherMembers(r) > 0 {
		g.reject(r, &AssignorMismatchError{Wanted: assignor.Name(), Used: g.assignor.Name()})
		return
	}
	m, known := g.findOrAddMember(r)
	if m == nil {
		return
	}
	g.assignor = assignor
	same := slices.Equal(m.topics, sortedCopy(r.Topics))
	m.topics, m.sessionTimeout, m.rebalanceTimeout = sortedCopy(r.Topics), r.SessionTimeout, r.RebalanceTimeout
	g.renewSession(now, m)
	if m.parkedJoin != nil { // the member retried its join, so fail the earlier request that is still waiting
		g.reject(*m.parkedJoin, ErrRebalanceInProgress)
		m.parkedJoin = nil
	}
	if known && same && g.state == Stable {
		// No rebalance is needed: the member is only retrying after a lost response, or is a static member that restarted.
		g.reply(r, Reply{Member: m.id, Generation: g.generation})
		return
	}
	m.owned = g.validClaims(m, r.Owned)
	g.prepareRebalance(now)
	m.joined, m.parkedJoin = true, &r
}

func (g *Group) countOtherMembers(r Request) int {
	n := len(g.members)
	holdsInstance := r.Instance != "" && g.byInstance(r.Instance) != nil
	if g.members[r.Member] != nil || g.members[r.NewMember] != nil || holdsInstance {
		n--
	}
	return n
}

func (r *Request) checkJoin() error {
	r.SessionTimeout = cmp.Or(r.SessionTimeout, DefaultSessionTimeout)
	r.RebalanceTimeout = cmp.Or(r.RebalanceTimeout, r.SessionTimeout)
	switch {
	case r.SessionTimeout < MinSessionTimeout || r.SessionTimeout > MaxSessionTimeout:
		return &TimeoutError{What: "session", Wanted: r.SessionTimeout, Min: MinSessionTimeout, Max: MaxSessionTimeout}
	case r.RebalanceTimeout < 0 || r.RebalanceTimeout > MaxSessionTimeout:
		return &TimeoutError{What: "rebalance", Wanted: r.RebalanceTimeout, Max: MaxSessionTimeout}
	case r.Member == "" && r.NewMember == "":
		return fmt.Errorf("group: the join request has no member id; set Request.Member or Request.NewMember")
	}
	return nil
}

// findOrAddMember finds or adds the joining member and reports whether it already existed. It returns nil if it
// rejected the request.
func (g *Group) findOrAddMember(r Request) (m *member, known bool) {
	if r.Member != "" {
		m = g.findMember(r)
		return m, m != nil
	}
	if m = g.members[r.NewMember]; m != nil && m.instance != r.Instance {
		g.reject(r, fmt.Errorf(
			"group: member id %q is in use by another member; generate a unique Request.NewMember", r.NewMember))
		return nil, false
	} else if m != nil {
		return m, true // the member already exists, so this request is a retry of its first join
	}
	if r.Instance != "" {
		if old := g.byInstance(r.Instance); old != nil { // a known instance id means that a static member has restarted
			if old.parkedJoin != nil {
				g.reject(*old.parkedJoin, ErrFencedInstance)
				old.parkedJoin = nil
			}
			delete(g.members, old.id)
			old.id = r.NewMember
			g.members[old.id] = old
			g.out.Save = true
			return old, true
		}
	}
	if len(g.members) >= MaxMembers {
		g.reject(r, ErrFull)
		return nil, false
	}
	m = &member{id: r.NewMember, instance: r.Instance}
	g.members[m.id] = m
	return m, false
}

// validClaims returns those of the claimed partitions that the member was really assigned in the
// last generation. Any other may have a new owner, and a sticky assignor could hand it back while
// that owner still consumes it.
func (g *Group) validClaims(m *member, claims []Partition) []Partition {
	var out []Partition
	for _, p := range claims {
		if slices.Contains(m.partitions, p) {
			out = append(out, p)
		}
	}
	return out
}

func (g *Group) prepareRebalance(now time.Time) {
	if g.state == Preparing {
		return
	}
	g.state, g.followUp = Preparing, false
	for _, m := range g.members {
		m.joined = false
	}
	g.deadline = now.Add(g.rebalanceTimeout())
}

func (g *Group) removeMember(now time.Time, m *member) {
	if m.parkedJoin != nil {
		g.reject(*m.parkedJoin, ErrUnknownMember)
	}
	delete(g.members, m.id)
	g.prepareRebalance(now)
}

// expireSessions removes members whose session has expired. A member that awaits its join response sends no
// heartbeats, and is covered by the rebalance timeout instead.
func (g *Group) expireSessions(now time.Time) {
	if now.Before(g.earliestExpiry) {
		return // no session can have expired yet, so skip the scan of all members
	}
	var expired []string
	for id, m := range g.members {
		if m.parkedJoin == nil && !m.expires.After(now) {
			expired = append(expired, id)
		}
	}
	slices.Sort(expired)
	for _, id := range expired {
		if m := g.members[id]; m != nil {
			g.removeMember(now, m)
		}
	}
	g.earliestExpiry = now.Add(MaxSessionTimeout)
	for _, m := range g.members {
		g.earliestExpiry = earlier(g.earliestExpiry, m.expires)
	}
}

func (g *Group) renewSession(now time.Time, m *member) {
	m.expires = now.Add(m.sessionTimeout)
	g.earliestExpiry = earlier(g.earliestExpiry, m.expires)
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// finishStep runs at the end of every request or tick. It completes the current rebalance, or starts a cooperative
// follow-up rebalance, if either is due, and returns the accumulated output.
func (g *Group) finishStep(now time.Time) Output {
	if g.state == Preparing && (g.allJoined() || !g.deadline.After(now)) {
		g.completeRebalance(now)
	}
	if g.state == Stable && g.followUp && (g.allSynced() || !g.deadline.After(now)) {
		g.prepareRebalance(now)
	}
	out := *g.out
	g.out = nil
	return out
}

func (g *Group) allJoined() bool {
	for _, m := range g.members {
		if !m.joined {
			return false
		}
	}
	return true
}

func (g *Group) allSynced() bool {
	for _, m := range g.members {
		if !m.synced {
			return false
		}
	}
	return true
}

// completeRebalance removes the dynamic members that have not rejoined, and starts the next generation. Static members
// stay until their session expires.
func (g *Group) completeRebalance(now time.Time) {
	for _, m := range sortedByID(g.members) {
		if !m.joined && m.instance == "" {
			delete(g.members, m.id)
		}
	}
	g.generation++
	g.out.Save = true
	if len(g.members) == 0 {
		g.state, g.assignor = Empty, nil
		return
	}
	g.state = Stable
	g.assignPartitions()
	for _, m := range sortedByID(g.members) {
		m.synced = false
		if m.parkedJoin == nil {
			continue
		}
		g.renewSession(now, m)
		g.reply(*m.parkedJoin, Reply{Member: m.id, Generation: g.generation})
		m.parkedJoin = nil
	}
	if g.followUp {
		g.deadline = now.Add(g.rebalanceTimeout())
	}
}

func (g *Group) rebalanceTimeout() time.Duration {
	longest := time.Duration(0)
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

func (g *Group) assignPartitions() {
	var subs []Subscriber
	for _, m := range sortedByID(g.members) {
		owned := m.owned
		if !m.joined {
			owned = m.partitions // a static member that has not rejoined still owns its partitions
		}
		subs = append(subs, Subscriber{Member: m.id, Topics: m.topics, Owned: owned})
	}
	target := g.assignor.Assign(subs, g.counts)
	if g.assignor == CooperativeSticky {
		g.withholdOwned(subs, target)
	}
	for id, m := range g.members {
		m.partitions = target[id]
		slices.SortFunc(m.partitions, Partition.Compare)
	}
}

// withholdOwned leaves a partition unassigned if it is moving to a new member but its old member still owns it. Such a
// partition is revoked in this generation and assigned in the next.
//
// Otherwise the new member would start from an offset that the old one has yet to commit, and both
// would process the same records.
func (g *Group) withholdOwned(subs []Subscriber, target map[string][]Partition) {
	owner := map[Partition]string{}
	for _, s := range subs {
		for _, p := range s.Owned {
			owner[p] = s.Member
		}
	}
	g.followUp = false
	for id, list := range target {
		kept := list[:0:0]
		for _, p := range list {
			if o, owned := owner[p]; owned && o != id {
				g.followUp = true
				continue
			}
			kept = append(kept, p)
		}
		target[id] = kept
	}
}

func sortedCopy(topics []string) []string {
	out := slices.Clone(topics)
	slices.Sort(out)
	return slices.Compact(out)
}
