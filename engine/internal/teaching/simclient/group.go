package simclient

import (
	"fmt"
	"time"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/service"
)

// GroupOptions configure the consumers of a Group. See stage.GroupOptions.
type GroupOptions struct {
	CommitFirst     bool
	MaxPollRecords  int
	MaxPollInterval time.Duration
	ProcessingTime  time.Duration

	SessionTimeout    time.Duration // session.timeout.ms
	HeartbeatInterval time.Duration // heartbeat.interval.ms
}

// Group is an application that runs as numbered consumers in one consumer group.
type Group struct {
	cluster     Cluster
	name, topic string
	opt         GroupOptions
	consumers   map[int]*consumer // the latest process of each consumer
	processed   map[int][]string
	starts      int
	observe     func(Event)

	committed     map[service.Partition]int64
	committedUpTo int64 // the offset in the groups topic below which committed has every commit
	readFrom      leadership
}

// leadership is one run of a broker and one leader epoch, in which committed records do not change.
type leadership struct {
	broker *service.Service
	epoch  int32
}

// groupsPartition holds the state of every group, because a simulated cluster's groups topic has one partition.
var groupsPartition = service.Partition{Topic: coordinator.GroupsTopic}

// NewGroup returns a group that subscribes to a topic. None of its consumers is running.
func NewGroup(cluster Cluster, name, topic string, opt GroupOptions) *Group {
	return &Group{
		cluster: cluster, name: name, topic: topic, opt: opt, consumers: map[int]*consumer{}, processed: map[int][]string{}, observe: func(Event) {},
	}
}

// Name returns the group's name.
func (g *Group) Name() string { return g.name }

// Topic returns the topic that the group subscribes to.
func (g *Group) Topic() string { return g.topic }

// Options returns the options that NewGroup was given.
func (g *Group) Options() GroupOptions { return g.opt }

// Cluster returns the cluster that NewGroup was given.
func (g *Group) Cluster() Cluster { return g.cluster }

// Observe makes the consumers report their events to fn.
func (g *Group) Observe(fn func(Event)) { g.observe = fn }

// Start starts consumer n as a new member, unless it is running.
func (g *Group) Start(n int) {
	if g.Status(n).Running() {
		return
	}
	g.starts++
	g.consumers[n] = startConsumer(g, n, fmt.Sprintf("consumer-%d.%d", n, g.starts))
}

// Kill stops consumer n at once. It neither commits nor leaves the group.
func (g *Group) Kill(n int) {
	if c := g.consumers[n]; c != nil {
		c.Status = Status{State: Crashed}
	}
}

// Status returns the state of consumer n. The caller must not change its slices.
func (g *Group) Status(n int) Status {
	if c := g.consumers[n]; c != nil {
		return c.Status
	}
	return Status{State: Off}
}

// Processed returns the values that consumer n has processed, including those before its restarts.
func (g *Group) Processed(n int) []string { return g.processed[n] }

// Coordinator returns the group's coordinator, or 0 if there is none.
func (g *Group) Coordinator() service.BrokerID { return g.cluster.Leader(groupsPartition) }

// Committed returns the group's committed offset of p, or false if no coordinator can tell. It reads the
// coordinator's log instead of sending a request, so calling it does not change a run.
func (g *Group) Committed(p service.Partition) (offset int64, ok bool) {
	if g.starts == 0 {
		return 0, true
	}
	id := g.Coordinator()
	if id == 0 {
		return 0, false
	}
	broker := g.cluster.Service(id)
	look, err := broker.PartitionState(groupsPartition)
	if err != nil || !look.Settled {
		return 0, false
	}
	if current := (leadership{broker, look.LeaderEpoch}); current != g.readFrom {
		g.committed, g.committedUpTo, g.readFrom = map[service.Partition]int64{}, 0, current
	}
	if look.HighWatermark != g.committedUpTo {
		for r, err := range broker.LocalRecords(groupsPartition) {
			if err != nil {
				return 0, false
			}
			if r.Offset < g.committedUpTo || r.Offset >= look.HighWatermark {
				continue
			}
			if c, ok := coordinator.StoredCommitOf(r); ok && c.Group == g.name {
				g.committed[c.Partition] = c.Offset
			}
		}
		g.committedUpTo = look.HighWatermark
	}
	return g.committed[p], true
}
