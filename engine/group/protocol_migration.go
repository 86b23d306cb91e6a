package group

import (
	"maps"
	"slices"
	"time"
)

// This file migrates a running group between the classic protocol and KIP-848, one member at a time. While any member
// uses KIP-848, the group is a KIP-848 group (type Consumer) that emulates the classic protocol for the rest:
//
//   - JoinGroup returns without waiting for the other members, and there is no group leader.
//   - A classic member receives its member epoch as the generation ID.
//   - When a classic member's assignment must change, the Heartbeat response tells it to rejoin.

// classicState is the state of a member that uses the classic protocol.
type classicState struct {
	session   time.Duration
	protocols []Protocol
}

// consumerType is the only classic protocol type that can migrate to the KIP-848 protocol.
const consumerType = "consumer"

func (g *Consumer) sessionTimeout(m *consumerMember) time.Duration {
	if m.classic != nil {
		return m.classic.session
	}
	return g.opt.Session
}

// JoinClassic handles a JoinGroup request from a classic-protocol member of a KIP-848 group. It replies at once.
//
// The reply can carry any error of Classic.Join, or ErrUnreleasedInstance.
func (g *Consumer) JoinClassic(now time.Time, topics Topics, q ClassicJoin) ClassicReply {
	fail := func(err error, member string) ClassicReply {
		return ClassicReply{ID: q.ID, Err: err, Member: member, Generation: -1}
	}
	if q.Session < MinClassicSession || q.Session > MaxClassicSession {
		return fail(ErrInvalidSession, q.Member)
	}
	if !g.hasCommonProtocol(q) {
		return fail(ErrInconsistentProtocol, q.Member)
	}
	s, ok := parseSubscription(q.Protocols[0].Metadata)
	if !ok {
		return fail(ErrInconsistentProtocol, q.Member)
	}
	id := q.Member
	if id == "" {
		id = q.NewMember
		if q.TwoSteps && q.Instance == "" {
			return fail(ErrMemberIDRequired, id)
		}
	}
	m := g.members[id]
	if static := g.byInstance(q.Instance); static != nil && static != m {
		switch {
		case q.Member != "":
			return fail(ErrFencedInstance, q.Member)
		case static.classic == nil && static.epoch != Away:
			return fail(ErrUnreleasedInstance, "")
		}
		g.renameMember(static, id)
		m = static
	}
	fresh := m == nil
	if fresh {
		if len(g.members) >= MaxMembers {
			return fail(ErrFull, "")
		}
		m = &consumerMember{id: id, instance: q.Instance}
		g.members[id] = m
	}
	m.classic = &classicState{session: q.Session, protocols: q.Protocols}
	m.client, m.host, m.expires, m.revokeDeadline = q.ClientID, q.Host, now.Add(q.Session), time.Time{}
	g.markDirty(m)
	none := ""
	updated := m.applyHeartbeat(ConsumerHeartbeat{
		Rack: s.rack, Patience: max(q.Rebalance, time.Millisecond), Topics: append([]string{}, s.topics...), Pattern: &none,
		Assignor: &none,
	}, nil)
	if updated || fresh || topics != g.topics {
		g.updateTarget(topics, fresh)
	}
	// If the member no longer reports a partition as owned, that partition's revocation is complete.
	m.revoking = slices.DeleteFunc(m.revoking, func(p Partition) bool { return !has(s.owned, p) })
	released := func(p Partition) bool { return !has(s.owned, p) && !has(m.target, p) }
	m.assigned = slices.DeleteFunc(slices.Clone(m.assigned), released)
	g.reconcile(now, m)
	return ClassicReply{ID: q.ID, Generation: m.epoch, Protocol: q.Protocols[0].Name, Member: id}
}

// hasCommonProtocol reports whether a joining member offers a protocol (assignor) that the group's other classic
// members support.
func (g *Consumer) hasCommonProtocol(q ClassicJoin) bool {
	if q.ProtocolType != consumerType || len(q.Protocols) == 0 {
		return false
	}
	return slices.ContainsFunc(q.Protocols, func(p Protocol) bool {
		for id, m := range g.members {
			if m.classic != nil && id != q.Member && (q.Instance == "" || m.instance != q.Instance) &&
				!slices.ContainsFunc(m.classic.protocols, func(o Protocol) bool { return o.Name == p.Name }) {
				return false
			}
		}
		return true
	})
}

func (g *Consumer) findClassicMember(now time.Time, q ClassicRequest) (*consumerMember, error) {
	s, m := g.byInstance(q.Instance), g.members[q.Member]
	switch {
	case s != nil && s != m:
		return nil, ErrFencedInstance
	case m == nil || m.classic == nil || q.Instance != "" && s == nil:
		return nil, ErrUnknownMember
	case q.Generation != m.epoch:
		return nil, ErrIllegalGeneration
	}
	m.expires = now.Add(m.classic.session)
	return m, nil
}

// SyncClassic handles a SyncGroup request from a classic-protocol member, and returns its assignment.
//
// The reply can carry the same errors as that of Classic.Sync.
func (g *Consumer) SyncClassic(now time.Time, q ClassicRequest) ClassicReply {
	m, err := g.findClassicMember(now, q)
	if err == nil && q.Protocol != "" && q.Protocol != m.classic.protocols[0].Name {
		err = ErrInconsistentProtocol
	}
	if err != nil {
		return ClassicReply{ID: q.ID, Err: err}
	}
	m.changed = false
	return ClassicReply{
		ID: q.ID, Generation: m.epoch, Protocol: m.classic.protocols[0].Name, Member: m.id,
		Assignment: formatAssignment(m.assigned),
	}
}

// HeartbeatClassic handles a Heartbeat request from a classic-protocol member of a KIP-848 group.
//
// It returns the same errors as Classic.Heartbeat. A member that gets ErrRebalanceInProgress must rejoin within its
// rebalance timeout.
func (g *Consumer) HeartbeatClassic(now time.Time, topics Topics, q ClassicRequest) error {
	m, err := g.findClassicMember(now, q)
	if err != nil {
		return err
	}
	if topics != g.topics {
		g.updateTarget(topics, false)
	}
	if m.epoch == g.epoch && len(m.revoking) == 0 && slices.Equal(m.assigned, g.assignablePartitions(m)) {
		return nil
	}
	if m.revokeDeadline.IsZero() {
		m.revokeDeadline = now.Add(m.rebalanceTimeout)
	}
	return ErrRebalanceInProgress
}

// LeaveClassic removes a member that uses the classic protocol.
//
// Errors, in the reply: ErrUnknownMember, ErrFencedInstance.
func (g *Consumer) LeaveClassic(topics Topics, q ClassicRequest) ClassicReply {
	m := g.members[q.Member]
	if s := g.byInstance(q.Instance); q.Instance != "" {
		if s != nil && q.Member != "" && s != m {
			return ClassicReply{ID: q.ID, Err: ErrFencedInstance}
		}
		m = s
	}
	if m == nil {
		return ClassicReply{ID: q.ID, Err: ErrUnknownMember}
	}
	g.removeMember(topics, m)
	return ClassicReply{ID: q.ID, Member: m.id}
}

// NewConsumerOf upgrades the classic group c to the KIP-848 protocol. It returns false if the members are not
// consumers, as in a Kafka Connect group. After an upgrade, the caller must call c.End, which fails the pending
// JoinGroup and SyncGroup requests so that the members rejoin.
func NewConsumerOf(c *Classic, opt ConsumerOptions, now time.Time) (*Consumer, bool) {
	g := NewConsumer(opt)
	g.epoch, g.changed = c.generation, true
	if len(c.members) > 0 && c.protocolType != consumerType {
		return nil, false
	}
	for id, from := range c.members {
		s, ok := parseSubscription(from.metadata(c.protocol))
		if c.protocol == "" || !ok {
			if s, ok = parseSubscription(from.protocols[0].Metadata); !ok {
				return nil, false
			}
		}
		m := &consumerMember{
			id: id, instance: from.Instance, rack: s.rack, client: from.ClientID, host: from.ClientHost,
			topics:           slices.Compact(slices.Sorted(slices.Values(s.topics))),
			rebalanceTimeout: from.rebalance, epoch: c.generation, expires: now.Add(from.session),
			assignedEpoch: map[Partition]int32{},
			classic:       &classicState{session: from.session, protocols: from.protocols},
		}
		switch {
		case from.join != 0:
			m.assigned = s.owned
		case len(from.Assignment) > 0:
			m.assigned = ParseAssignment(from.Assignment)
		default:
			m.assigned = ParseAssignment(from.prevAssignment)
		}
		for _, p := range m.assigned {
			m.assignedEpoch[p] = c.generation
		}
		m.target = m.assigned
		g.members[id] = m
	}
	return g, true
}

// OnlyClassic reports whether all members use the classic protocol, so that NewClassicOf can convert the group.
func (g *Consumer) OnlyClassic() bool {
	for _, m := range g.members {
		if m.classic == nil {
			return false
		}
	}
	return len(g.members) > 0
}

// NewClassicOf downgrades a KIP-848 group whose remaining members all use the classic protocol. It starts a rebalance,
// in which the group leader computes the assignment.
func NewClassicOf(c *Consumer, delay time.Duration, now time.Time) *Classic {
	g := NewClassic(delay)
	g.protocolType, g.state, g.changed = consumerType, Stable, true
	for _, id := range slices.Sorted(maps.Keys(c.members)) {
		from := c.members[id]
		// Classic members use their member epoch as the generation ID, so continue from the highest one. The group epoch may
		// be a value that no member has seen.
		g.generation = max(g.generation, from.epoch)
		g.joined++
		g.members[id] = &classicMember{
			ID: id, Instance: from.instance, ClientID: from.client, ClientHost: from.host,
			Assignment: formatAssignment(slices.Concat(from.assigned, from.revoking)),
			session:    from.classic.session, rebalance: from.rebalanceTimeout, protocols: from.classic.protocols,
			expires: now.Add(from.classic.session), order: g.joined,
		}
	}
	g.protocol = g.selectProtocol()
	g.prepareRebalance(now)
	return g
}
