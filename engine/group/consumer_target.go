package group

import (
	"maps"
	"slices"
	"time"
)

func serverAssignor(name string) (Assignor, error) {
	switch name {
	case "", "uniform":
		return CooperativeSticky, nil
	case "range":
		return Range, nil
	}
	return nil, &serverAssignorError{UnknownAssignorError{Name: name}}
}

// updateTarget matches the members' subscriptions against the existing topics. If the result has changed, or if
// forced, it bumps the group epoch and recomputes the target assignment.
func (g *Consumer) updateTarget(topics Topics, force bool) {
	g.topics = topics
	matcher := newTopicMatcher(topics)
	changed, learned := force, false
	for _, m := range g.members {
		now := matcher.subscription(m)
		if !slices.Equal(now, m.subscribed) {
			learned = learned || m.provisional
			changed = changed || !m.provisional
		}
		m.subscribed, m.provisional = now, m.isAccessUnknown()
	}
	changed = changed || !maps.Equal(matcher.counts, g.counts)
	if !changed && !learned {
		return
	}

	// Learning what a restored member may see needs no new epoch unless a partition moves.
	g.counts = matcher.counts
	moved := g.computeTarget()
	if changed || moved {
		g.epoch++
		g.changed = true
	}
}

// computeTarget runs the assignor and sets each member's target assignment. It reports whether any
// target has changed.
func (g *Consumer) computeTarget() (moved bool) {
	var subs []Subscriber
	for _, m := range sortedByID(g.members) {
		subs = append(subs, Subscriber{Member: m.id, Topics: m.subscribed, Owned: m.target})
	}
	assignor, _ := serverAssignor(g.Assignor()) // cannot fail: the name was validated when the heartbeat arrived
	targets := assignor.Assign(subs, g.counts)
	for id, m := range g.members {
		target := sorted(targets[id])
		moved = moved || !slices.Equal(target, m.target)
		m.target = target
	}
	return moved
}

// mostVoted returns the assignor name that most members prefer, ignoring members without a preference.
func mostVoted(votes map[string]int) (best string) {
	for _, name := range slices.Sorted(maps.Keys(votes)) {
		if name != "" && (best == "" || votes[name] > votes[best]) {
			best = name
		}
	}
	return best
}

// reconcile moves a member towards its target assignment. It revokes first, and assigns a partition
// only once its previous owner has released it, and so has had the chance to commit.
func (g *Consumer) reconcile(now time.Time, m *consumerMember) {
	if len(m.revoking) > 0 {
		return // wait for the member to acknowledge the revocation
	}
	if revoke := without(m.assigned, m.target); len(revoke) > 0 && m.epoch != 0 {
		m.assigned, m.revoking = without(m.assigned, revoke), revoke
		m.revokeDeadline, m.changed = now.Add(m.rebalanceTimeout), true
		g.markDirty(m)
		return
	}
	next := g.assignablePartitions(m)
	if !slices.Equal(next, m.assigned) {
		since := map[Partition]int32{}
		for _, p := range next {
			since[p] = g.epoch
			if has(m.assigned, p) {
				since[p] = m.assignedEpoch[p]
			}
		}
		m.assigned, m.assignedEpoch, m.changed = next, since, true
		g.markDirty(m)
	}
	if m.epoch != g.epoch {
		m.previousEpoch, m.epoch = m.epoch, g.epoch
		g.markDirty(m)
	}
}

// assignablePartitions returns the partitions of a member's target that no other member owns or is still revoking.
func (g *Consumer) assignablePartitions(m *consumerMember) (out []Partition) {
	if slices.Equal(m.assigned, m.target) {
		return m.assigned
	}
	held := map[Partition]bool{}
	for _, other := range g.members {
		if other != m {
			for _, p := range other.assigned {
				held[p] = true
			}
			for _, p := range other.revoking {
				held[p] = true
			}
		}
	}
	for _, p := range m.target {
		if !held[p] {
			out = append(out, p)
		}
	}
	return out
}
