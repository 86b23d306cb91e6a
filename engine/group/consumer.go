package group

import (
	"cmp"
	"regexp"
	"slices"
	"time"
)

// Consumer is a group that uses the KIP-848 consumer protocol. The coordinator computes a target assignment, and each
// member converges on it independently. It is a state machine like Group, but answers every request immediately.
//
// The target is recomputed in a new group epoch whenever members, subscriptions or topics change. A member first
// revokes the partitions outside its target and acknowledges that; it then moves to the group epoch, and receives its
// new partitions as other members release them. It commits offsets with its member epoch. Classic members may take
// part too; see JoinClassic.
//
// The caller must persist the result of Changed before responding, so that another coordinator can take over.
// Committed offsets are stored separately.
type Consumer struct {
	opt ConsumerOptions
	// epoch is the group epoch. Invariant: it only increases, and no member epoch exceeds it.
	epoch int32
	// Invariant: no member is given a partition that is in another's assigned or revoking list. Two
	// owners would process the same records, and overwrite each other's commits.
	members map[string]*consumerMember
	topics  Topics         // the topic metadata last seen
	counts  map[string]int // partition counts of subscribed topics
	changed bool           // the group has changes that must be persisted
	removed []string       // ids of the members removed since the group was last persisted
}

// ConsumerOptions configures a group. Zero values select Kafka's defaults.
type ConsumerOptions struct {
	Session  time.Duration // session timeout; default 45 s
	Interval time.Duration // heartbeat interval; default 5 s
}

// Topics is an immutable snapshot of the cluster's topics.
type Topics interface {
	// Names returns the sorted topic names. Count returns a topic's partition count, or 0 if it does not exist.
	Names() []string
	Count(topic string) int
}

// reconcileInterval is the shorter heartbeat interval for a member that has not reached its target assignment.
const reconcileInterval = 500 * time.Millisecond

// Away is the member epoch that a static member sends to leave temporarily.
const Away = -2

type consumerMember struct {
	id, instance, rack string
	client, host       string
	topics             []string // topics subscribed to by name
	pattern            string
	matches            *regexp.Regexp
	assignor           string
	rebalanceTimeout   time.Duration // time allowed to revoke partitions
	access             *Access       // not persisted, so nil until a restored member's next heartbeat

	// Invariant: epoch does not advance while revoking is not empty, so the member can still commit
	// its progress in the partitions that it is giving up.
	epoch, previousEpoch int32
	subscribed           []string            // the existing topics that match topics or pattern, sorted
	target               []Partition         // the partitions that the member should eventually own, sorted
	assigned             []Partition         // the partitions that the member may consume, sorted
	revoking             []Partition         // what the member was told to give up and has not released, sorted
	provisional          bool                // subscribed was computed without knowing the member's access
	changed              bool                // the current assignment has not been sent to the member yet
	assignedEpoch        map[Partition]int32 // the epoch in which a partition was assigned

	expires        time.Time
	revokeDeadline time.Time // by when the member must release its revoked partitions or rejoin, or zero
	stored         bool      // the member's current state has been returned to the caller to persist
	classic        *classicState
}

func (g *Consumer) markDirty(m *consumerMember) { g.changed, m.stored = true, false }

// ConsumerHeartbeat is a ConsumerGroupHeartbeat request. A nil field means that its value is unchanged.
type ConsumerHeartbeat struct {
	Member, Instance, Rack string
	ClientID, Host         string
	Epoch                  int32         // member epoch; 0 joins, -1 leaves, and Away leaves temporarily
	Patience               time.Duration // rebalance timeout
	Topics                 []string
	Pattern                *string
	Assignor               *string
	Owned                  []Partition
	Access                 Access // limits what Pattern matches
}

// Access says which topics a member may know of. The zero value allows all.
type Access struct {
	// Principal identifies the client. Equal principals must have the same access.
	Principal string
	// Visible reports whether the client may describe a topic. Its answers may change only when the
	// group is given another Topics.
	Visible func(topic string) bool
}

// ConsumerReply answers a heartbeat.
type ConsumerReply struct {
	Member   string
	Epoch    int32
	Interval time.Duration
	// Assigned lists the partitions that the member may consume. It is nil if the assignment is unchanged.
	Assigned []Partition
}

// NewConsumer returns an empty group.
func NewConsumer(opt ConsumerOptions) *Consumer {
	return &Consumer{opt: opt.withDefaults(), members: map[string]*consumerMember{}}
}

func (o ConsumerOptions) withDefaults() ConsumerOptions {
	o.Session = cmp.Or(o.Session, 45*time.Second)
	o.Interval = cmp.Or(o.Interval, 5*time.Second)
	return o
}

// SetOptions changes the options, effective at each member's next heartbeat.
func (g *Consumer) SetOptions(opt ConsumerOptions) { g.opt = opt.withDefaults() }

// Idle reports whether the group has no members.
func (g *Consumer) Idle() bool { return len(g.members) == 0 }

// Epoch returns the group epoch, which increases whenever the target assignment is recomputed.
func (g *Consumer) Epoch() int32 { return g.epoch }

// Reconciling is the state of a KIP-848 group while some members have not reached their target assignments.
const Reconciling State = "Reconciling"

// State is Empty, Reconciling or Stable.
func (g *Consumer) State() State {
	if len(g.members) == 0 {
		return Empty
	}
	for _, m := range g.members {
		if m.epoch != Away && !m.isReconciled(g.epoch) {
			return Reconciling
		}
	}
	return Stable
}

func (m *consumerMember) isReconciled(epoch int32) bool {
	return m.epoch == epoch && len(m.revoking) == 0 && slices.Equal(m.assigned, m.target)
}

// Heartbeat handles a heartbeat.
//
// Errors: ErrUnknownMember, ErrFencedEpoch, ErrFencedInstance, ErrUnreleasedInstance, ErrFull, *UnknownAssignorError,
// *PatternError, ErrInvalidBeat.
func (g *Consumer) Heartbeat(now time.Time, topics Topics, q ConsumerHeartbeat) (ConsumerReply, error) {
	switch {
	case q.Epoch == -1 || q.Epoch == Away:
		return g.handleLeave(now, topics, q)
	case q.Epoch < 0 || q.Member == "",
		q.Epoch == 0 && (q.Topics == nil && q.Pattern == nil || len(q.Owned) > 0 || q.Patience <= 0):
		return ConsumerReply{}, ErrInvalidBeat
	}
	var pattern *regexp.Regexp
	if q.Pattern != nil && *q.Pattern != "" {
		var err error
		if pattern, err = regexp.Compile("^(?:" + *q.Pattern + ")$"); err != nil {
			return ConsumerReply{}, &PatternError{Pattern: *q.Pattern, Err: err}
		}
	}
	if q.Assignor != nil {
		if _, err := serverAssignor(*q.Assignor); err != nil {
			return ConsumerReply{}, err
		}
	}
	m, err := g.findMember(q)
	if err != nil {
		return ConsumerReply{}, err
	}
	fresh := m == nil
	if fresh {
		if len(g.members) >= MaxMembers {
			return ConsumerReply{}, ErrFull
		}
		m = &consumerMember{id: q.Member, instance: q.Instance}
		g.members[m.id] = m
	}
	m.client, m.host = q.ClientID, q.Host
	if q.Epoch == 0 { // a joining member owns no partitions
		m.revoking, m.revokeDeadline, m.changed = nil, time.Time{}, true
		m.epoch, m.previousEpoch, m.classic = 0, 0, nil
		g.markDirty(m)
	}
	m.expires = now.Add(g.opt.Session)
	updated := m.applyHeartbeat(q, pattern)
	if updated {
		g.markDirty(m)
	}
	rematch := m.matches != nil && (m.access == nil || m.access.Principal != q.Access.Principal)
	m.access = &q.Access
	if updated || fresh || rematch || topics != g.topics {
		g.updateTarget(topics, fresh)
	}
	if q.Owned != nil {
		g.acknowledgeRevocation(m, q.Owned)
	}
	g.reconcile(now, m)
	r := ConsumerReply{Member: m.id, Epoch: m.epoch, Interval: g.opt.Interval}
	if !m.isReconciled(g.epoch) {
		r.Interval = min(r.Interval, reconcileInterval)
	}
	if m.changed || q.Owned != nil && !slices.Equal(sorted(q.Owned), m.assigned) {
		r.Assigned, m.changed = append([]Partition{}, m.assigned...), false
	}
	return r, nil
}

// acknowledgeRevocation completes a revocation once the member no longer reports any revoked partition as owned.
func (g *Consumer) acknowledgeRevocation(m *consumerMember, owned []Partition) {
	if len(m.revoking) > 0 && !slices.ContainsFunc(owned, func(p Partition) bool { return has(m.revoking, p) }) {
		m.revoking, m.revokeDeadline = nil, time.Time{}
		g.markDirty(m)
	}
}

func sorted(ps []Partition) []Partition {
	return slices.SortedFunc(slices.Values(ps), Partition.Compare)
}

func has(ps []Partition, p Partition) bool {
	_, found := slices.BinarySearchFunc(ps, p, Partition.Compare)
	return found
}

func without(ps, others []Partition) (out []Partition) {
	for _, p := range ps {
		if !has(others, p) {
			out = append(out, p)
		}
	}
	return out
}

// findMember returns the member that sent a heartbeat; nil if it is a new one.
func (g *Consumer) findMember(q ConsumerHeartbeat) (*consumerMember, error) {
	m := g.members[q.Member]
	if static := g.byInstance(q.Instance); static != nil && static != m {
		switch {
		case q.Epoch != 0:
			return nil, ErrFencedInstance
		case static.epoch != Away && static.classic == nil:
			// Another member still holds this instance id. Classic-protocol static members are exempt from this check, because
			// they shut down without sending LeaveGroup.
			return nil, ErrUnreleasedInstance
		}
		g.renameMember(static, q.Member) // a returning static member keeps its assignment under its new id
		return static, nil
	} else if static == nil && q.Instance != "" && q.Epoch != 0 {
		return nil, ErrUnknownMember
	}
	switch {
	case m == nil && q.Epoch == 0:
		return nil, nil
	case m == nil:
		return nil, ErrUnknownMember
	case q.Epoch == 0, q.Epoch == m.epoch:
		return m, nil
	case q.Epoch == m.previousEpoch && q.Owned != nil &&
		!slices.ContainsFunc(q.Owned, func(p Partition) bool { return !has(m.assigned, p) && !has(m.revoking, p) }):
		return m, nil // accept the member's previous epoch: the response that carried its new epoch may have been lost
	}
	return nil, ErrFencedEpoch
}

func (g *Consumer) renameMember(m *consumerMember, id string) {
	delete(g.members, m.id)
	g.removed = append(g.removed, m.id)
	m.id = id
	g.members[id] = m
	g.markDirty(m)
}

func (g *Consumer) byInstance(instance string) *consumerMember {
	if instance != "" {
		for _, m := range g.members {
			if m.instance == instance {
				return m
			}
		}
	}
	return nil
}

// applyHeartbeat updates a member's subscription and settings from a heartbeat. It reports whether the target
// assignment must be recomputed.
func (m *consumerMember) applyHeartbeat(q ConsumerHeartbeat, pattern *regexp.Regexp) (changed bool) {
	if q.Patience > 0 {
		m.rebalanceTimeout = q.Patience
	}
	m.rack = q.Rack
	if q.Topics != nil {
		topics := slices.Compact(slices.Sorted(slices.Values(q.Topics)))
		changed = changed || !slices.Equal(topics, m.topics)
		m.topics = topics
	}
	if q.Pattern != nil && *q.Pattern != m.pattern {
		m.pattern, m.matches, changed = *q.Pattern, pattern, true
	}
	if q.Assignor != nil && *q.Assignor != m.assignor {
		m.assignor, changed = *q.Assignor, true
	}
	return changed
}

func (g *Consumer) handleLeave(now time.Time, topics Topics, q ConsumerHeartbeat) (ConsumerReply, error) {
	m := g.members[q.Member]
	switch static := g.byInstance(q.Instance); {
	case q.Instance != "" && static != nil && static != m:
		return ConsumerReply{}, ErrFencedInstance
	case m == nil || q.Instance != "" && static == nil:
		return ConsumerReply{}, ErrUnknownMember
	}
	if q.Epoch == Away && m.instance != "" {
		m.epoch, m.revoking, m.revokeDeadline = Away, nil, time.Time{}
		m.expires = now.Add(g.opt.Session)
		g.markDirty(m)
	} else {
		g.removeMember(topics, m)
	}
	return ConsumerReply{Member: q.Member, Epoch: q.Epoch}, nil
}

func (g *Consumer) removeMember(topics Topics, m *consumerMember) {
	delete(g.members, m.id)
	g.removed, g.changed = append(g.removed, m.id), true
	g.updateTarget(topics, true)
}

// Tick removes members whose session or rebalance timeout has expired.
func (g *Consumer) Tick(now time.Time, topics Topics) {
	for _, m := range sortedByID(g.members) {
		if !now.Before(m.expires) || !m.revokeDeadline.IsZero() && !now.Before(m.revokeDeadline) {
			g.removeMember(topics, m)
		}
	}
}

// Next returns when Tick must be called, or the zero time if no timer is set.
func (g *Consumer) Next() (next time.Time) {
	for _, m := range g.members {
		for _, t := range []time.Time{m.expires, m.revokeDeadline} {
			if !t.IsZero() && (next.IsZero() || t.Before(next)) {
				next = t
			}
		}
	}
	return next
}

// CheckEpoch validates the member epoch of an OffsetCommit or OffsetFetch request. For OffsetFetch, pass no partitions.
// A commit may use an older epoch if the member has owned the partitions since then (KIP-1251). A client outside the
// group sends an empty member id and a negative epoch, and is accepted only while the group is empty.
//
// Errors: ErrUnknownMember, ErrStaleEpoch, and ErrIllegalGeneration for a classic member.
func (g *Consumer) CheckEpoch(member string, epoch int32, partitions ...Partition) error {
	if member == "" && epoch < 0 {
		if len(g.members) > 0 {
			return ErrUnknownMember
		}
		return nil
	}
	m := g.members[member]
	switch {
	case m == nil:
		return ErrUnknownMember
	case m.epoch == epoch:
		return nil
	case m.classic != nil:
		return ErrIllegalGeneration
	case epoch > m.epoch || epoch <= 0 || len(partitions) == 0:
		return ErrStaleEpoch
	}
	for _, p := range partitions {
		if since, held := m.assignedEpoch[p]; !held || epoch < since || !has(m.assigned, p) && !has(m.revoking, p) {
			return ErrStaleEpoch
		}
	}
	return nil
}

// Reads reports whether any member of the group subscribes to the topic.
func (g *Consumer) Reads(topic string) bool {
	for _, m := range g.members {
		if slices.Contains(m.topics, topic) || slices.Contains(m.subscribed, topic) {
			return true
		}
		if m.provisional && m.matches != nil && m.matches.MatchString(topic) {
			return true
		}
	}
	return false
}

// ConsumerMember describes a member.
type ConsumerMember struct {
	ID, Instance, Rack   string
	ClientID, ClientHost string
	Topics               []string
	Pattern              string
	Epoch                int32
	Assigned, Target     []Partition
	Classic              bool // the member uses the classic protocol
}

// Assignor returns the Kafka name of the assignor that most members prefer. The default is "uniform".
func (g *Consumer) Assignor() string {
	votes := map[string]int{}
	for _, m := range g.members {
		votes[m.assignor]++
	}
	return cmp.Or(mostVoted(votes), "uniform")
}

// Members returns the members sorted by id.
func (g *Consumer) Members() []ConsumerMember {
	var out []ConsumerMember
	for _, m := range sortedByID(g.members) {
		held := sorted(slices.Concat(m.assigned, m.revoking))
		out = append(out, ConsumerMember{
			ID: m.id, Instance: m.instance, Rack: m.rack, ClientID: m.client, ClientHost: m.host,
			Topics: m.topics, Pattern: m.pattern, Epoch: m.epoch, Assigned: held, Target: m.target, Classic: m.classic != nil,
		})
	}
	return out
}
