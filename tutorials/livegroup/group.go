// Package livegroup runs the members of a consumer group against the embedded engine for lesson 07, and records their
// requests. The members are ordinary stream.Members, except that they send a heartbeat every 10 ms.
package livegroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

const (
	groupName         = "board"
	topicName         = "flights"
	heartbeatInterval = 10 * time.Millisecond
	timeout           = 15 * time.Second
)

// Group is an engine on a simulated disk, with the topic "flights" and the group "board".
type Group struct {
	Engine *engine.Engine
	topic  *stream.TopicHandle

	mu      sync.Mutex
	members []*member
	trace   []message // since the last call of Join
}

// Start returns a group without members, whose topic has the given number of partitions.
func Start(partitions int) *Group {
	e := lab.Must(engine.Open("data", engine.Options{FS: vfs.NewMem(), ManualMaintenance: true, Log: commitlog.Options{SegmentBytes: 64 << 10}}))
	return &Group{Engine: e, topic: lab.Must(e.CreateTopic(context.Background(), topicName, partitions, nil))}
}

// Join adds a member that subscribes to the topic, and waits for the rebalance to finish.
func (g *Group) Join(name string, options stream.MemberOptions) *stream.Member {
	m := &member{Transport: g.Engine.Transport(), group: g, name: name, sessionTimeout: cmp.Or(options.SessionTimeout, time.Minute)}
	m.client = stream.New(m)
	g.mu.Lock()
	taken := slices.ContainsFunc(g.members, func(other *member) bool { return other.name == name && !other.left })
	g.members, g.trace = append(g.members, m), nil
	g.mu.Unlock()
	if taken {
		panic(fmt.Sprintf("the group already has a member %q; choose another name", name))
	}
	// A stream.Member sends heartbeats at a third of its session timeout. The coordinator is given the real timeout.
	options.Topics, options.SessionTimeout = []string{topicName}, 3*heartbeatInterval
	options.LeaveTimeout = timeout
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	joined := lab.Must(m.client.JoinGroup(ctx, groupName, options))
	g.Settle()
	return joined
}

// Settle waits until no rebalance is pending: every member has either left, or sent two heartbeats that succeeded.
func (g *Group) Settle() {
	g.update(g.unsettle)
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(heartbeatInterval / 2) {
		var busy bool
		g.update(func() {
			busy = slices.ContainsFunc(g.members, func(m *member) bool { return !m.left && m.heartbeats < 2 })
		})
		if !busy {
			return
		}
	}
	panic(fmt.Sprintf("the group is still rebalancing after %v", timeout))
}

func (g *Group) update(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

// unsettle restarts the wait of Settle. g.mu must be held.
func (g *Group) unsettle() {
	for _, m := range g.members {
		m.heartbeats = 0
	}
}

// Produce appends a batch of n flights to each partition.
func (g *Group) Produce(n int) {
	for p := range g.topic.Partitions() {
		if n > 0 {
			lab.Must(g.topic.AppendTo(context.Background(), p, lab.Departures(0, n)...))
		}
	}
}

// Lag returns the number of records after the committed offsets in a member's partitions. It first lets any rebalance
// finish, since that can change which partitions those are.
func (g *Group) Lag(m *stream.Member) (lag int64) {
	g.Settle()
	ctx := context.Background()
	for _, p := range m.Assignment() {
		committed, _, err := g.Engine.Committed(ctx, groupName, p.Topic, p.ID)
		lab.Check(err)
		_, end, err := g.topic.Offsets(ctx, p.ID)
		lab.Check(err)
		lag += end - committed
	}
	return lag
}

// Close stops the members and the engine.
func (g *Group) Close() {
	for _, m := range g.members {
		lab.Check(m.client.Close())
	}
	lab.Check(g.Engine.Close())
}
