package group

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// classicSnapshot is the state that the next coordinator restores.
type classicSnapshot struct {
	Generation   int32                   `json:"generation"`
	ProtocolType string                  `json:"protocol_type,omitempty"`
	Protocol     string                  `json:"protocol,omitempty"`
	Leader       string                  `json:"leader,omitempty"`
	Rebalancing  bool                    `json:"gathering,omitempty"` // a rebalance is in progress
	Members      []classicMemberSnapshot `json:"members,omitempty"`   // in join order
}

type classicMemberSnapshot struct {
	ID         string     `json:"id"`
	Instance   string     `json:"instance,omitempty"`
	ClientID   string     `json:"client_id,omitempty"`
	ClientHost string     `json:"client_host,omitempty"`
	Session    int64      `json:"session_ms"`
	Rebalance  int64      `json:"rebalance_ms"`
	Protocols  []Protocol `json:"protocols"`
	Assignment []byte     `json:"assignment,omitempty"`
}

// Changed returns the encoded group state if it has changed since the last call, and nil otherwise. The caller must
// persist it before responding to members. Completing a rebalance, replacing a static member and becoming empty count
// as changes; a join alone does not.
func (g *Classic) Changed() []byte {
	if !g.changed {
		return nil
	}
	g.changed = false
	return g.snapshot()
}

// ChangedWithin is like Changed, but with a size limit in bytes. If the state has changed and its estimated size
// exceeds limit, it skips the costly encoding and returns nil, false. Later calls do not report that change again.
func (g *Classic) ChangedWithin(limit int) (data []byte, fits bool) {
	if size := g.snapshotSize(); g.changed && size > limit {
		g.changed = false
		return nil, false
	}
	return g.Changed(), true
}

// snapshotSize estimates the size of a snapshot from its base64-encoded metadata and assignments.
func (g *Classic) snapshotSize() (n int) {
	for _, m := range g.members {
		n += len(m.latestAssignment())
		for _, p := range m.protocols {
			n += len(p.Metadata)
		}
	}
	return n / 3 * 4
}

func (g *Classic) snapshot() []byte {
	s := classicSnapshot{
		Generation: g.generation, ProtocolType: g.protocolType, Protocol: g.protocol, Leader: g.leader,
		Rebalancing: g.state == Preparing,
	}
	for _, m := range slices.SortedFunc(maps.Values(g.members), byJoinOrder) {
		s.Members = append(s.Members, classicMemberSnapshot{
			ID: m.ID, Instance: m.Instance, ClientID: m.ClientID, ClientHost: m.ClientHost,
			Session: m.session.Milliseconds(), Rebalance: m.rebalance.Milliseconds(),
			Protocols: m.protocols, Assignment: m.latestAssignment(),
		})
	}
	data, err := json.Marshal(s)
	if err != nil {
		panic(err) // strings and numbers always marshal
	}
	return data
}

// RestoreClassic rebuilds a group from the snapshot that Classic.Changed returned. Its members keep their generation
// and assignments, and their session timeouts restart. delay is group.initial.rebalance.delay.ms.
func RestoreClassic(data []byte, delay time.Duration, now time.Time) (*Classic, error) {
	var s classicSnapshot
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, fmt.Errorf("group: decoding stored members: %w", err)
	}
	g := NewClassic(delay)
	g.generation, g.protocolType, g.protocol, g.leader = s.Generation, s.ProtocolType, s.Protocol, s.Leader
	for _, m := range s.Members {
		if m.ID == "" || g.members[m.ID] != nil || m.Session <= 0 {
			return nil, fmt.Errorf("group: invalid stored member %q: "+
				"empty or duplicate id, or invalid session timeout (%d ms)", m.ID, m.Session)
		}
		g.joined++
		session := time.Duration(m.Session) * time.Millisecond
		g.members[m.ID] = &classicMember{
			ID: m.ID, Instance: m.Instance, ClientID: m.ClientID, ClientHost: m.ClientHost, Assignment: m.Assignment,
			session: session, rebalance: cmp.Or(time.Duration(m.Rebalance)*time.Millisecond, session),
			protocols: m.Protocols,
			expires:   now.Add(session), order: g.joined,
		}
		g.state = Stable
	}
	if s.Rebalancing && g.state == Stable {
		g.prepareRebalance(now)
	}
	return g, nil
}
