package livegroup

import (
	"context"
	"fmt"
	"time"

	"logbook/engine/stream"
)

// member is the transport of one stream.Member. It names the member and records its part in each rebalance.
type member struct {
	stream.Transport
	group          *Group
	client         *stream.Client
	name           string
	sessionTimeout time.Duration

	// Group.mu guards these fields.
	left       bool
	heartbeats int       // how many have succeeded since the group last changed
	unplaced   []message // waiting to learn which generation they lead to
}

func (m *member) Heartbeat(ctx context.Context, group string, by stream.Membership) error {
	err := m.Transport.Heartbeat(ctx, group, by)
	m.group.update(func() {
		m.heartbeats++
		if err != nil {
			m.group.unsettle()
			m.unplaced = append(m.unplaced, m.request(rejoining, "Heartbeat"), m.response(rejoining, "rebalance in progress"))
		}
	})
	return err
}

func (m *member) Join(ctx context.Context, group string, q stream.Join) (stream.Joined, error) {
	q.NewMember, q.SessionTimeout, q.RebalanceTimeout = m.name, m.sessionTimeout, time.Minute
	m.group.update(func() {
		m.left = false
		m.group.unsettle()
		step := rejoining
		if q.Member == "" {
			step = arriving
		}
		m.unplaced = append(m.unplaced, m.request(step, "JoinGroup"))
	})
	joined, err := m.Transport.Join(ctx, group, q)
	if err == nil {
		m.place(joined.Generation, m.response(admitting, fmt.Sprint("generation ", joined.Generation)))
	}
	return joined, err
}

func (m *member) Sync(ctx context.Context, group string, by stream.Membership) ([]stream.Partition, error) {
	partitions, err := m.Transport.Sync(ctx, group, by)
	ids := []int{}
	for _, p := range partitions {
		ids = append(ids, p.ID)
	}
	if err == nil {
		m.place(by.Generation, m.request(syncing, "SyncGroup"), m.response(syncing, fmt.Sprint("partitions ", ids)))
	}
	return partitions, err
}

func (m *member) Leave(ctx context.Context, group string, by stream.Membership) error {
	err := m.Transport.Leave(ctx, group, by)
	m.group.update(func() {
		m.left = true
		m.group.unsettle()
	})
	return err
}

func (m *member) request(s step, text string) message {
	return message{member: m.name, step: s, text: text}
}

func (m *member) response(s step, text string) message {
	return message{member: m.name, step: s, text: text, isResponse: true}
}

// place adds the unplaced messages and the given ones to the trace of a generation's rebalance.
func (m *member) place(generation int32, messages ...message) {
	m.group.update(func() {
		for _, x := range append(m.unplaced, messages...) {
			x.generation = generation
			m.group.trace = append(m.group.trace, x)
		}
		m.unplaced = nil
	})
}
