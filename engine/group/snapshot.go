package group

import (
	"encoding/json"
	"fmt"
	"maps"
	"time"
)

// snapshot is the persistent state of a Group.
type snapshot struct {
	Version    int              `json:"version"`
	Name       string           `json:"name"`
	Generation int32            `json:"generation"`
	Assignor   string           `json:"assignor,omitempty"`
	Partitions map[string]int   `json:"partition_counts,omitempty"` // partition count by topic
	Members    []memberSnapshot `json:"members"`
}

type memberSnapshot struct {
	ID               string        `json:"id"`
	Instance         string        `json:"instance,omitempty"`
	Topics           []string      `json:"topics"`
	SessionTimeout   time.Duration `json:"session_timeout_ns"`
	RebalanceTimeout time.Duration `json:"rebalance_timeout_ns"`
	Partitions       []Partition   `json:"partitions"`
}

// Snapshot encodes the group's persistent state. The caller must store a new snapshot whenever a Group method returns
// an Output with Save set.
func (g *Group) Snapshot() []byte {
	s := snapshot{Version: 1, Name: g.name, Generation: g.generation, Partitions: g.counts, Members: []memberSnapshot{}}
	if g.assignor != nil {
		s.Assignor = g.assignor.Name()
	}
	for _, m := range sortedByID(g.members) {
		s.Members = append(s.Members, memberSnapshot{
			m.id, m.instance, m.topics, m.sessionTimeout, m.rebalanceTimeout, m.partitions,
		})
	}
	b, err := json.Marshal(s)
	if err != nil {
		panic(err) // strings and numbers always marshal
	}
	return b
}

// maxPartitions bounds the partition counts that Restore accepts.
const maxPartitions = 10_000

// Restore rebuilds a group from a snapshot, with the same generation, members and assignment. All sessions restart. If
// counts is nil, the snapshot's partition counts are used.
func Restore(data []byte, counts map[string]int, now time.Time) (*Group, error) {
	var s snapshot
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, fmt.Errorf("group: decoding snapshot: %w", err)
	}
	if s.Version != 1 || s.Name == "" || s.Generation < 0 {
		return nil, fmt.Errorf("group: invalid snapshot: "+
			"version %d (want 1), name %q (want non-empty), generation %d (want >= 0)",
			s.Version, s.Name, s.Generation)
	}
	if counts == nil {
		counts = s.Partitions
	}
	for name, n := range counts {
		if n < 0 || n > maxPartitions {
			return nil, fmt.Errorf("group: snapshot of %q: topic %q has %d partitions; want 0 to %d",
				s.Name, name, n, maxPartitions)
		}
	}
	g := New(s.Name, counts)
	g.generation = s.Generation
	if len(s.Members) == 0 {
		return g, nil
	}
	assignor, err := AssignorByName(s.Assignor)
	if err != nil {
		return nil, fmt.Errorf("group: snapshot of %q: %w", s.Name, err)
	}
	g.assignor, g.state = assignor, Stable
	owner := map[Partition]string{}
	for _, ms := range s.Members {
		if ms.ID == "" || g.members[ms.ID] != nil || ms.SessionTimeout <= 0 {
			return nil, fmt.Errorf("group: snapshot of %q: "+
				"member %q has an empty or duplicate id, or an invalid session timeout", s.Name, ms.ID)
		}
		for _, p := range ms.Partitions {
			if other, taken := owner[p]; taken {
				return nil, fmt.Errorf("group: invalid snapshot of %q: partition %s is assigned to two members, %q and %q",
					s.Name, p, other, ms.ID)
			}
			owner[p] = ms.ID
		}
		g.members[ms.ID] = &member{
			id: ms.ID, instance: ms.Instance, topics: ms.Topics,
			sessionTimeout: ms.SessionTimeout, rebalanceTimeout: ms.RebalanceTimeout,
			expires: now.Add(ms.SessionTimeout), partitions: ms.Partitions, synced: true, joined: true,
		}
	}
	// Rebalance if the assigned partitions differ from the subscribed ones. That happens when partition counts have
	// changed, or when the snapshot was taken between the two rounds of a cooperative rebalance.
	if !g.isFullyAssigned() {
		g.prepareRebalance(now)
	}
	return g, nil
}

// isFullyAssigned reports whether every partition of every subscribed topic has an owner.
func (g *Group) isFullyAssigned() bool {
	want, have := map[Partition]bool{}, map[Partition]bool{}
	for _, m := range g.members {
		for _, t := range m.topics {
			for p := range g.counts[t] {
				want[Partition{Topic: t, ID: p}] = true
			}
		}
		for _, p := range m.partitions {
			have[p] = true
		}
	}
	return maps.Equal(want, have)
}
