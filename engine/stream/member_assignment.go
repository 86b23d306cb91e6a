package stream

import (
	"context"
	"slices"
	"time"

	"logbook/engine/failure"
)

// newTopic is a topic in which the group had no commit when a member with ResetToLatest joined.
type newTopic struct {
	topicIdentity
	partitions int // any later ones were added under the group, and are read from their start
}

// findNewTopics sets m.newTopics. It must precede the join, after which other new members commit
// their starts.
func (m *Member) findNewTopics(ctx context.Context) error {
	if m.opt.Reset != ResetToLatest {
		return nil
	}
	committed, err := m.c.t.Committed(ctx, m.group)
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for p := range committed {
		known[p.Topic] = true
	}

	m.newTopics = map[string]newTopic{}
	for _, name := range m.opt.Topics {
		if known[name] {
			continue
		}
		identity, err := m.c.identify(ctx, name)
		if err != nil {
			return err
		}
		topics, err := m.c.t.Topics(ctx, name)
		if err != nil && errorCode(err) != failure.UnknownTopic { // the join reports that
			return err
		}
		for _, t := range topics {
			m.newTopics[name] = newTopic{identity, t.Partitions}
		}
	}
	return nil
}

// startsAtEnd reports whether a partition without a committed offset starts at its end.
func (m *Member) startsAtEnd(c *cursor) bool {
	t := m.newTopics[c.p.Topic]
	return c.p.ID < t.partitions && !t.ReplacedBy(c.topic.Identity)
}

// applyAssignment stops reading revoked partitions and starts reading new ones. If an open
// transaction may change the offsets of the new ones, it leaves them in m.waiting.
func (m *Member) applyAssignment(ctx context.Context, by Membership, partitions []Partition) error {
	m.mu.Lock()
	fresh := slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool {
		return m.owned[p] != nil
	})
	m.mu.Unlock()

	cursors, err := m.findStarts(ctx, by, fresh)
	if err != nil && errorCode(err) != failure.Undecided {
		return err
	}
	m.setMembership(by.Member, by.Generation, partitions)
	if err != nil {
		m.waiting = partitions
		return nil
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range cursors {
		o := &ownedPartition{cursor: *c}
		m.owned[c.p] = o
		m.startReader(o)
		m.changes.assign(c.p)
	}
	return nil
}

const (
	// waitingInterval is how often a member asks for the offsets that it is waiting for.
	waitingInterval = 100 * time.Millisecond
	// joinWait is how long JoinGroup waits for them: enough for a running program's transaction.
	joinWait = time.Second
)

// startWaiting tries again to start the partitions in m.waiting.
func (m *Member) startWaiting(ctx context.Context) error {
	err := m.applyAssignment(ctx, m.membership(), m.waiting)
	if code := errorCode(err); code == failure.Rejoin || code == failure.UnknownMember {
		return m.join(ctx)
	}
	return err
}

// awaitAssignment gives an open transaction a short time to end. Only its own producer can end that
// of a killed run, and a program creates that producer after the join.
func (m *Member) awaitAssignment(ctx context.Context) error {
	deadline := time.Now().Add(min(joinWait, m.opt.SessionTimeout/3))
	for m.waiting != nil && time.Now().Before(deadline) {
		if err := sleepBeforePoll(ctx, waitingInterval); err != nil {
			return err
		}
		if err := m.startWaiting(ctx); err != nil {
			return err
		}
	}
	return nil
}

// findStarts returns the cursors of newly assigned partitions.
func (m *Member) findStarts(ctx context.Context, by Membership, ps []Partition) ([]*cursor, error) {
	if len(ps) == 0 {
		return nil, nil
	}
	topics := map[string]topicIdentity{}
	for _, p := range ps {
		if _, ok := topics[p.Topic]; ok {
			continue
		}
		identity, err := m.c.identify(ctx, p.Topic)
		if err != nil {
			return nil, err
		}
		topics[p.Topic] = identity
	}

	starts, err := m.c.t.StableOffsets(ctx, m.group, ps)
	if err != nil {
		return nil, err
	}

	var cursors []*cursor
	unread := map[Where][]*cursor{}
	for _, p := range ps {
		c := new(newCursor(p, m.opt.Reset, topics[p.Topic]))
		cursors = append(cursors, c)

		c.committed, c.hasCommit = starts[p]
		switch {
		case c.hasCommit:
			c.position = c.committed
		case m.startsAtEnd(c):
			unread[Latest] = append(unread[Latest], c)
		default:
			unread[Earliest] = append(unread[Earliest], c)
		}
	}

	for _, where := range []Where{Earliest, Latest} {
		if err := m.c.startAt(ctx, unread[where], where); err != nil {
			return nil, err
		}
	}
	return cursors, m.commitStarts(ctx, by, unread[Latest])
}

// startAt places cursors that have no committed offset.
func (c *Client) startAt(ctx context.Context, cursors []*cursor, where Where) error {
	var ps []Partition
	for _, at := range cursors {
		ps = append(ps, at.p)
	}

	offsets, err := c.listOffsets(ctx, ps, where)
	for _, at := range cursors {
		at.position, at.committed = offsets[at.p], offsets[at.p]
	}
	return err
}

// commitStarts commits the offsets that ResetToLatest has chosen. Otherwise a partition's next
// owner would start elsewhere.
func (m *Member) commitStarts(ctx context.Context, by Membership, cursors []*cursor) error {
	if len(cursors) == 0 {
		return nil
	}
	starts := newPositions()
	for _, c := range cursors {
		starts.add(c)
		c.hasCommit = true
	}
	return m.c.t.Commit(ctx, m.group, by, starts)
}

// setMembership updates the member ID and generation. It keeps the listed partitions and revokes
// all others.
func (m *Member) setMembership(id string, generation int32, partitions []Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.id, m.generation = id, generation
	m.waiting = nil

	kept := make(map[Partition]bool, len(partitions))
	for _, p := range partitions {
		kept[p] = true
	}
	for p, o := range m.owned {
		if kept[p] {
			continue
		}
		o.reader.stop()
		delete(m.owned, p)
		m.changes.revoke(p)
		if o.fetched {
			m.lost[p] = true
		}
	}
}
