package group

import (
	"maps"
	"slices"
	"time"
)

// Share is a share group (KIP-932): members consume the same partitions, and each record goes to one of them.
// Assignments only spread the load, so they need no revocation and take effect at the next heartbeat. Partition
// leaders track which member holds each record; see package share.
//
// Requests are answered immediately. Membership is not persisted across coordinator changes.
type Share struct {
	opt     ConsumerOptions
	epoch   int32 // the group epoch
	members map[string]*shareMember
	topics  Topics // the topic metadata last seen
}

type shareMember struct {
	ShareMember
	expires time.Time
	changed bool // the member's current assignment has not been sent to it yet
}

// ShareMember describes a member.
type ShareMember struct {
	ID, Rack             string
	ClientID, ClientHost string
	Topics               []string // sorted
	Epoch                int32
	Assigned             []Partition // sorted
}

// ShareHeartbeat is a ShareGroupHeartbeat request.
type ShareHeartbeat struct {
	Member, Rack   string
	ClientID, Host string
	Epoch          int32    // member epoch; 0 joins the group and -1 leaves it
	Topics         []string // subscribed topics, or nil if unchanged since the last heartbeat
}

// NewShare returns an empty group.
func NewShare() *Share { return &Share{members: map[string]*shareMember{}} }

// Idle reports whether the group has no members.
func (g *Share) Idle() bool { return len(g.members) == 0 }

// Epoch returns the group epoch, which is 0 until the first member joins.
func (g *Share) Epoch() int32 { return g.epoch }

// State is Empty or Stable.
func (g *Share) State() State {
	if g.Idle() {
		return Empty
	}
	return Stable
}

// Heartbeat handles a ShareGroupHeartbeat request. opt holds the group's current settings, which
// may change between calls.
//
// Errors: ErrUnknownMember, ErrFencedEpoch (join again), ErrFull, ErrInvalidBeat.
func (g *Share) Heartbeat(now time.Time, topics Topics, opt ConsumerOptions, q ShareHeartbeat) (ConsumerReply, error) {
	g.opt = opt.withDefaults()
	m := g.members[q.Member]
	switch {
	case q.Member == "" || q.Epoch < -1 || q.Epoch == 0 && len(q.Topics) == 0:
		return ConsumerReply{}, ErrInvalidBeat
	case m == nil && q.Epoch != 0:
		return ConsumerReply{}, ErrUnknownMember
	case q.Epoch == -1:
		delete(g.members, q.Member)
		g.assign(topics)
		return ConsumerReply{Member: q.Member, Epoch: -1}, nil
	case m == nil && len(g.members) >= MaxMembers:
		return ConsumerReply{}, ErrFull
	case m != nil && q.Epoch > m.Epoch:
		return ConsumerReply{}, ErrFencedEpoch
	}
	fresh := m == nil
	if fresh {
		m = &shareMember{ID: q.Member}
		g.members[q.Member] = m
	}
	m.Rack, m.ClientID, m.ClientHost, m.expires = q.Rack, q.ClientID, q.Host, now.Add(g.opt.Session)
	subscribed := m.Topics
	if q.Topics != nil {
		subscribed = slices.Compact(slices.Sorted(slices.Values(q.Topics)))
	}
	if fresh || topics != g.topics || !slices.Equal(subscribed, m.Topics) {
		m.Topics = subscribed
		g.assign(topics)
	}
	r := ConsumerReply{Member: m.ID, Epoch: g.epoch, Interval: g.opt.Interval}
	if m.changed || q.Epoch < m.Epoch { // a member with an old epoch has missed a response or rejoined
		r.Assigned = append([]Partition{}, m.Assigned...)
	}
	m.Epoch, m.changed = g.epoch, false
	return r, nil
}

// assign gives every subscriber at least one partition of each topic, and every partition at least one member. If
// members outnumber partitions, they share them.
func (g *Share) assign(topics Topics) {
	g.topics = topics
	readers := map[string][]string{}
	next := map[string][]Partition{}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		for _, name := range g.members[id].Topics {
			readers[name] = append(readers[name], id)
		}
	}
	start := 0 // round-robin position among the members; it carries over between topics to spread the load
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		count, ids := topics.Count(name), readers[name]
		for i := range max(count, len(ids)) {
			if count > 0 {
				id := ids[(start+i)%len(ids)]
				next[id] = append(next[id], Partition{Topic: name, ID: i % count})
			}
		}
		start += count
	}
	changed := false
	for id, m := range g.members {
		if !slices.Equal(m.Assigned, next[id]) || m.Epoch == 0 {
			m.Assigned, m.changed, changed = next[id], true, true
		}
	}
	if changed || g.Idle() {
		g.epoch++
	}
}

// Tick removes members whose session has expired.
func (g *Share) Tick(now time.Time, topics Topics) {
	before := len(g.members)
	maps.DeleteFunc(g.members, func(_ string, m *shareMember) bool { return !now.Before(m.expires) })
	if len(g.members) < before {
		g.assign(topics)
	}
}

// Next returns when Tick must be called, or the zero time if no timer is set.
func (g *Share) Next() (next time.Time) {
	for _, m := range g.members {
		if next.IsZero() || m.expires.Before(next) {
			next = m.expires
		}
	}
	return next
}

// Reads reports whether any member of the group subscribes to the topic.
func (g *Share) Reads(topic string) bool {
	for _, m := range g.members {
		if slices.Contains(m.Topics, topic) {
			return true
		}
	}
	return false
}

// Members returns the members sorted by id.
func (g *Share) Members() (out []ShareMember) {
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		out = append(out, g.members[id].ShareMember)
	}
	return out
}
