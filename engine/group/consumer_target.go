package group

import (
	"maps"
	"slices"
	"time"
)

// serverAssignor returns the server-side assignor with the given Kafka name.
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
	counts := map[string]int{}
	matching := map[string][]string{} // caches the topics that match each regex, because many members use the same one
	changed := force
	for _, m := range g.members {
		var now []string
		for _, name := range m.topics {
			if topics.Count(name) > 0 {
				now = append(now, name)
				counts[name] = topics.Count(name)
			}
		}
		if m.matches != nil {
			found, known := matching[m.pattern]
			if !known {
				for _, name := range topics.Names() {
					if m.matches.MatchString(name) && topics.Count(name) > 0 {
						found = append(found, name)
						counts[name] = topics.Count(name)
					}
				}
				found = slices.Compact(slices.Sorted(slices.Values(found)))
				matching[m.pattern] = found
			}
			if now == nil {
				now = found
			} else {
				now = slices.Compact(slices.Sorted(slices.Values(slices.Concat(now, found))))
			}
		}
		changed = changed || !slices.Equal(now, m.subscribed)
		m.subscribed = now
	}
	changed = changed || !maps.Equal(counts, g.counts)
	if !changed {
		return
	}
	g.counts = counts
	g.epoch++
	g.changed = true
	g.computeTarget()
}

// computeTarget runs the assignor and sets each member's target assignment.
func (g *Consumer) computeTarget() {
	var subs []Subscriber
	votes := map[string]int{}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		m := g.members[id]
		subs = append(subs, Subscriber{Member: id, Topics: m.subscribed, Owned: m.target})
		votes[m.assignor]++
	}
	assignor, _ := serverAssignor(mostVoted(votes)) // cannot fail: the name was validated when the heartbeat arrived
	targets := assignor.Assign(subs, g.counts)
	for id, m := range g.members {
		m.target = sorted(targets[id])
	}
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

// reconcile moves a member towards its target assignment.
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
