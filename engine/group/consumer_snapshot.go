package group

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"time"
)

// consumerChange is a persisted delta of a KIP-848 group's state. Replaying the deltas in order restores the group.
type consumerChange struct {
	Epoch   int32                    `json:"epoch"`
	Whole   bool                     `json:"whole,omitempty"` // this entry is a full snapshot of the group, not a delta
	Counts  map[string]int           `json:"partition_counts,omitempty"`
	Members []consumerMemberSnapshot `json:"members,omitempty"`
	Gone    []string                 `json:"gone,omitempty"`
}

type consumerMemberSnapshot struct {
	ID               string          `json:"id"`
	Instance         string          `json:"instance,omitempty"`
	Rack             string          `json:"rack,omitempty"`
	ClientID         string          `json:"client_id,omitempty"`
	ClientHost       string          `json:"client_host,omitempty"`
	Topics           []string        `json:"topics,omitempty"`
	Pattern          string          `json:"pattern,omitempty"`
	Assignor         string          `json:"assignor,omitempty"`
	RebalanceTimeout int64           `json:"rebalance_ms"`
	Epoch            int32           `json:"epoch"`
	Previous         int32           `json:"previous_epoch"`
	Assigned         []ownedSnapshot `json:"assigned,omitempty"`
	Revoking         []ownedSnapshot `json:"revoking,omitempty"`
	Session          int64           `json:"session_ms,omitempty"` // with Protocols, only for a classic member
	Protocols        []Protocol      `json:"protocols,omitempty"`
}

// ownedSnapshot lists the partitions of one topic that were assigned to a member in the same epoch.
type ownedSnapshot struct {
	Topic      string `json:"topic"`
	Partitions []int  `json:"partitions"`
	Since      int32  `json:"since"`
}

func (m *consumerMember) snapshotPartitions(ps []Partition) (out []ownedSnapshot) {
	for _, p := range ps {
		if n := len(out); n == 0 || out[n-1].Topic != p.Topic || out[n-1].Since != m.assignedEpoch[p] {
			out = append(out, ownedSnapshot{Topic: p.Topic, Since: m.assignedEpoch[p]})
		}
		h := &out[len(out)-1]
		h.Partitions = append(h.Partitions, p.ID)
	}
	return out
}

func (m *consumerMember) restorePartitions(held []ownedSnapshot) (out []Partition) {
	for _, h := range held {
		for _, id := range h.Partitions {
			p := Partition{Topic: h.Topic, ID: id}
			out = append(out, p)
			m.assignedEpoch[p] = h.Since
		}
	}
	return sorted(out)
}

func (m *consumerMember) snapshot() consumerMemberSnapshot {
	s := consumerMemberSnapshot{
		ID: m.id, Instance: m.instance, Rack: m.rack, ClientID: m.client, ClientHost: m.host,
		Topics: m.topics, Pattern: m.pattern, Assignor: m.assignor,
		RebalanceTimeout: m.rebalanceTimeout.Milliseconds(), Epoch: m.epoch, Previous: m.previousEpoch,
		Assigned: m.snapshotPartitions(m.assigned), Revoking: m.snapshotPartitions(m.revoking),
	}
	if m.classic != nil {
		s.Session, s.Protocols = m.classic.session.Milliseconds(), m.classic.protocols
	}
	return s
}

// Changed returns the encoded changes to the group since the last call, or nil if there are none. The caller must
// persist them before it responds to members.
func (g *Consumer) Changed() []byte {
	if !g.changed {
		return nil
	}
	c := consumerChange{Epoch: g.epoch, Counts: g.counts, Gone: g.removed}
	for _, m := range sortedByID(g.members) {
		if !m.stored {
			c.Members = append(c.Members, m.snapshot())
			m.stored = true
		}
	}
	g.changed, g.removed = false, nil
	return c.encode()
}

// Snapshot encodes the group's full state. When restored, it replaces all earlier deltas.
func (g *Consumer) Snapshot() []byte {
	c := consumerChange{Epoch: g.epoch, Counts: g.counts, Whole: true}
	for _, m := range sortedByID(g.members) {
		c.Members = append(c.Members, m.snapshot())
	}
	return c.encode()
}

func (c consumerChange) encode() []byte {
	data, err := json.Marshal(c)
	if err != nil {
		panic(err) // strings and numbers always marshal
	}
	return data
}

// Restore replays one stored snapshot or delta of the group's state. Call it for each stored value in order, and then
// call Resume.
func (g *Consumer) Restore(data []byte) error {
	var c consumerChange
	if err := json.Unmarshal(data, &c); err != nil {
		return fmt.Errorf("group: decoding stored members: %w", err)
	}
	if c.Whole {
		clear(g.members)
	}
	for _, id := range c.Gone {
		delete(g.members, id)
	}
	g.epoch, g.counts = c.Epoch, c.Counts
	for _, s := range c.Members {
		if s.ID == "" {
			return fmt.Errorf("group: a stored member has no id, so the group cannot be restored")
		}
		m := &consumerMember{
			id: s.ID, instance: s.Instance, rack: s.Rack, client: s.ClientID, host: s.ClientHost,
			topics: s.Topics, pattern: s.Pattern, assignor: s.Assignor,
			rebalanceTimeout: time.Duration(s.RebalanceTimeout) * time.Millisecond, epoch: s.Epoch, previousEpoch: s.Previous,
			assignedEpoch: map[Partition]int32{}, stored: true,
		}
		m.assigned, m.revoking = m.restorePartitions(s.Assigned), m.restorePartitions(s.Revoking)
		if s.Session > 0 {
			m.classic = &classicState{session: time.Duration(s.Session) * time.Millisecond, protocols: s.Protocols}
		}
		if m.pattern != "" {
			var err error
			if m.matches, err = regexp.Compile("^(?:" + m.pattern + ")$"); err != nil {
				return fmt.Errorf("group: cannot restore the stored subscription of member %q: %w", m.id, err)
			}
		}
		g.members[m.id] = m
	}
	return nil
}

// Resume starts the sessions of restored members. They keep their partitions.
func (g *Consumer) Resume(now time.Time) {
	moving := false
	for _, m := range g.members {
		m.expires = now.Add(g.sessionTimeout(m))
		if len(m.revoking) > 0 {
			m.revokeDeadline = now.Add(m.rebalanceTimeout)
		}
		m.subscribed = keep(m.knownTopics(), func(name string) bool { return g.counts[name] > 0 })
		m.provisional = m.isAccessUnknown()
		m.target = sorted(slices.Concat(m.assigned, m.revoking))
		moving = moving || len(m.revoking) > 0 || m.epoch != g.epoch && m.epoch != Away
	}
	if len(g.members) == 0 {
		return
	}
	moved := g.computeTarget()
	if moving || moved { // the recomputed target may differ from the one before the restart
		g.epoch++
		g.changed = true
	}
}
