package cluster

import (
	"context"
	"errors"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Status describes a partition. Replicas are queried one by one, so it is not an atomic snapshot.
type Status struct {
	Partition  Partition
	Assignment replica.Assignment
	// HighWatermark is the leader's high watermark, or -1 if unknown.
	HighWatermark int64
	Replicas      []ReplicaStatus // in the order of the assignment, the preferred leader first
}

// ReplicaStatus describes one replica.
type ReplicaStatus struct {
	Broker       BrokerID
	Leader       bool
	InSync       bool
	Known        bool  // true if the replica responded, which makes LogEndOffset valid
	LogEndOffset int64 // offset of the next record
	Lag          int64 // offsets behind the leader; negative if ahead
	HasLag       bool  // both this replica and the leader responded, so Lag is valid
	Problem      error // why the replica is unavailable or has stopped fetching; nil if it is healthy
}

// Status describes a partition.
func (c *Cluster) Status(p Partition) (Status, error) {
	a, err := c.Assignment(p)
	if err != nil {
		return Status{}, err
	}
	s := Status{Partition: p, Assignment: a, HighWatermark: -1}
	leaderEnd, leaderKnown := int64(0), false
	for _, id := range a.Replicas {
		r := ReplicaStatus{Broker: id, Leader: id == a.Leader}
		r.InSync = slices.Contains(a.ISR, id)
		if rs, err := c.replicaStatus(p, id); err != nil {
			r.Problem = err
		} else {
			r.Known, r.LogEndOffset, r.Problem = true, rs.LogEndOffset, rs.Problem
			if r.Leader {
				leaderEnd, leaderKnown, s.HighWatermark = rs.LogEndOffset, true, rs.HighWatermark
			}
		}
		s.Replicas = append(s.Replicas, r)
	}
	for i := range s.Replicas {
		if r := &s.Replicas[i]; r.Known && leaderKnown {
			r.Lag, r.HasLag = leaderEnd-r.LogEndOffset, true
		}
	}
	return s, nil
}

func (c *Cluster) replicaStatus(p Partition, id BrokerID) (replica.Status, error) {
	n, err := c.Node(id)
	if err != nil {
		return replica.Status{}, err
	}
	return n.Status(p)
}

// CatchUp verifies a follower's log against the leader's, then fetches the missing records.
//
// Errors: *node.ReplicaDivergenceError, *BrokerDownError, *node.NoReplicaError, *node.CorruptReplicaError,
// *node.MissingReplicaError, and storage errors.
func (c *Cluster) CatchUp(ctx context.Context, p Partition, follower BrokerID) error {
	return c.commandFollower(ctx, p, follower, (*node.Node).CatchUp)
}

// Recover returns a replica to the ISR after a failover removed it. It first truncates any divergent records, then
// fetches and verifies the missing ones.
//
// It returns the same errors as Cluster.CatchUp, except that a divergent log is repaired instead of reported.
func (c *Cluster) Recover(ctx context.Context, p Partition, id BrokerID) error {
	return c.commandFollower(ctx, p, id, (*node.Node).Recover)
}

// commandFollower runs a command on a follower of p. It fails if that broker or p's leader is down.
func (c *Cluster) commandFollower(
	ctx context.Context, p Partition, id BrokerID, command func(*node.Node, Partition, func(error)),
) error {
	if err := c.checkChange(ctx); err != nil {
		return err
	}
	if _, err := c.leader(p); err != nil {
		return err
	}
	n, err := c.Node(id)
	if err != nil {
		return err
	}
	return n.CommandAndWait(ctx, p, command)
}

// Failover elects a new leader for a partition whose leader is down; see controller.Manual.Failover.
//
// Errors: *controller.LeaderStillAvailableError, *controller.NoEligibleReplicaError, *node.ReplicaDivergenceError,
// *controller.UnknownPartitionError, and metadata write errors. The leader is unchanged after an error, but after
// *metadata.UnsettledError the election may take effect when the cluster is reopened.
func (c *Cluster) Failover(ctx context.Context, p Partition) (controller.FailoverResult, error) {
	if err := c.checkChange(ctx); err != nil {
		return controller.FailoverResult{}, err
	}
	f, err := c.controller.Failover(ctx, p, prober{c.network})
	if d, ok := errors.AsType[*controller.DivergenceError](err); ok {
		err = &node.ReplicaDivergenceError{Partition: p, Leader: d.First, Follower: d.Second, Offset: d.Offset, Err: err}
	}
	if a, ok := c.controller.Image().Assignment(p); ok && err == nil {
		c.network.flushPartition(p, a)
	}
	f.ISR = slices.Clone(f.ISR)
	return f, err
}

// prober lets the controller inspect the replicas' logs during a failover. It implements controller.Prober.
type prober struct{ network *network }

func (b prober) Report(_ context.Context, p Partition, id BrokerID) controller.Report {
	n := b.network.node(id)
	if n == nil {
		return controller.Report{Broker: id, Err: &BrokerDownError{id}}
	}
	return n.Report(p)
}

func (b prober) FrameDigests(_ context.Context, p Partition, id BrokerID, from int64, max int) ([]commitlog.FrameDigest, error) {
	n := b.network.node(id)
	if n == nil {
		return nil, &BrokerDownError{id}
	}
	return n.FrameDigests(p, from, max)
}
