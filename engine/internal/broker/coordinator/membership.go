package coordinator

import (
	"encoding/json"
	"fmt"
	"time"

	"logbook/engine/group"
	"logbook/engine/record"
)

// The membership of Kafka groups is persisted, so that members keep their assignments across a coordinator failover or restart.

// membership is the stored form of a group's members: a full snapshot for a classic group, or the latest changes for a
// KIP-848 group. If both fields are nil, the group has no members.
type membership struct {
	Classic  json.RawMessage `json:"classic,omitempty"`
	Consumer json.RawMessage `json:"consumer,omitempty"`
}

// membershipQueue orders the membership requests of the Kafka group protocols.
type membershipQueue struct {
	opQueue
	classic json.RawMessage // last persisted state of a classic-protocol group, or nil
}

// noProducer is a sentinel that is never a valid producer ID.
const noProducer = -1

// maxMembership is the size limit, in bytes, for a group's encoded members. Above it they are not persisted, and must
// rejoin after a coordinator change.
const maxMembership = 8 << 20

// membershipRecord returns the record that stores a group's members.
//
// Its stored form is a tombstone for a transactional offset commit by producer ID -1, which no producer has.
// A tombstone has no value, so the members go in the key.
func membershipRecord(name string, m membership) record.Record {
	none := int64(noProducer)
	key, err := json.Marshal(recordKey{Group: name, Producer: &none, Members: &m})
	if err != nil {
		panic(err) // the state machines always produce valid JSON
	}
	return record.Record{Key: key}
}

// applyMembership replays a membership record.
func (g *storedGroup) applyMembership(m membership, at time.Time) error {
	g.changedAt = at
	switch {
	case m.Classic != nil:
		g.classic, g.consumer = m.Classic, nil
	case m.Consumer != nil:
		g.classic = nil
		if g.consumer == nil {
			g.consumer = group.NewConsumer(group.ConsumerOptions{})
		}
		return g.consumer.Restore(m.Consumer)
	default:
		g.classic, g.consumer = nil, nil
	}
	return nil
}

// resumeMembers restores the persisted members and restarts their session timers.
func (h *hostedGroup) resumeMembers(g *storedGroup) {
	s := h.sh.s
	var err error
	switch {
	case g.classic != nil:
		var c *group.Classic
		if c, err = group.RestoreClassic(g.classic, s.cfg.InitialRebalanceDelay, s.now()); err == nil {
			h.classic, h.membership.classic = c, g.classic
		}
	case g.consumer != nil:
		h.consumer = g.consumer
		h.consumer.SetOptions(s.consumerOptions(h.name))
		h.consumer.Resume(s.now())
	default:
		return
	}
	if err != nil {
		s.logger.Warn("cannot restore group membership; the members must rejoin", "group", h.name, "error", err)
	}
	h.stored = true
	h.scheduleClassic()
	h.scheduleConsumer()
}

// membersRecord returns a full membership snapshot, or false if there is nothing to persist.
func (h *hostedGroup) membersRecord() (record.Record, bool) {
	switch {
	case h.membership.classic != nil:
		return membershipRecord(h.name, membership{Classic: h.membership.classic}), true
	case h.consumer.Epoch() > 0:
		return membershipRecord(h.name, membership{Consumer: h.consumer.Snapshot()}), true
	}
	return record.Record{}, false
}

// storeMembers persists any membership changes and then calls done.
func (h *hostedGroup) storeMembers(done func(error)) {
	h.logRebalance()
	var m membership
	if m.Consumer = h.consumer.Changed(); m.Consumer != nil {
		h.membership.classic = nil
	}
	var fits bool
	if m.Classic, fits = h.classic.ChangedWithin(maxMembership); !fits {
		m.Classic = json.RawMessage(fmt.Sprintf(`{"generation":%d}`, h.classic.Generation()))
	}
	if m.Classic != nil {
		m.Consumer = nil
		h.membership.classic = m.Classic
	}
	if m.Classic == nil && m.Consumer == nil {
		done(nil)
		return
	}
	h.lastActive = h.sh.s.now() // a member may come and go between two runs of ExpireOffsets
	if len(m.Consumer) > maxMembership {
		m.Consumer, fits = group.NewConsumer(group.ConsumerOptions{}).Snapshot(), false
	}
	if !fits {
		h.sh.s.logger.Warn("group membership is too large to persist; the members must rejoin after a coordinator change",
			"group", h.name, "limit_bytes", maxMembership)
	}
	h.membership.persist([]record.Record{membershipRecord(h.name, m)}, func(err error) {
		h.stored = h.stored || err == nil
		done(err)
	})
}

// upgrade converts a classic group to the KIP-848 protocol. It fails if the members are not Kafka consumers.
func (h *hostedGroup) upgrade() error {
	if h.classic.Idle() {
		return h.checkProtocol(consumerProtocol)
	}
	s := h.sh.s
	g, ok := group.NewConsumerOf(h.classic, s.consumerOptions(h.name), s.now())
	if !ok {
		return ErrOtherProtocol
	}
	old := h.classic
	h.consumer, h.classic = g, group.NewClassic(s.cfg.InitialRebalanceDelay)
	h.deliverClassic(old.End(group.ErrRebalanceInProgress), nil)
	return nil
}

// downgrade converts the group back to the classic protocol once only classic members remain.
func (h *hostedGroup) downgrade() {
	if h.consumer.OnlyClassic() {
		s := h.sh.s
		h.classic = group.NewClassicOf(h.consumer, s.cfg.InitialRebalanceDelay, s.now())
		h.consumer = group.NewConsumer(s.consumerOptions(h.name))
		h.scheduleConsumer()
	}
}

// enqueueMembership calls f with the named group, after the group's earlier membership requests have completed.
func (s *Coordinator) enqueueMembership(name string, createIfMissing bool, fail func(error), f func(h *hostedGroup)) {
	s.withGroup(name, createIfMissing, func(h *hostedGroup, err error) {
		if err != nil {
			fail(err)
			return
		}
		h.membership.enqueue(queuedOp{fail: fail, run: func() {
			f(h)
			h.sh.removeIfUnused(h)
		}})
	})
}
