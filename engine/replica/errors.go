package replica

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// ErrLeadershipLost means that the broker lost leadership while a write awaited replication. The write may or may not
// survive.
var ErrLeadershipLost = fault.New(failure.Unavailable, fault.NotLeaderForPartition,
	"replica: leadership was lost before the write was replicated; it may or may not be stored")

// ErrSuperseded means that an admin command to resynchronize a follower (CatchUp or Recover) was canceled by a later
// command or a leader change.
var ErrSuperseded = fault.New(failure.Unavailable, 0,
	"replica: the command was canceled by a later command or a leader change; run it again")

// NotLeaderError reports a request that needs a leader on a replica that is not one.
type NotLeaderError struct {
	Leader      BrokerID // the leader known to this broker, or None
	LeaderEpoch int32
}

func (e *NotLeaderError) Error() string {
	if e.Leader == None {
		return "replica: the partition has no leader"
	}
	return fmt.Sprintf("replica: this broker is not the leader; the leader is broker %d (leader epoch %d)",
		e.Leader, e.LeaderEpoch)
}

func (*NotLeaderError) Fault() (failure.Code, fault.Number) { return failure.NotLeader, 0 }

// ReplicationError reports a write that is in the leader's log but is missing on some in-sync replicas. The write must
// not be acknowledged, and a failover may lose it.
type ReplicationError struct {
	Offset int64 // base offset of the write
	Failed map[BrokerID]string
}

func (e *ReplicationError) Error() string {
	var replicas []string
	for _, id := range slices.Sorted(maps.Keys(e.Failed)) {
		replicas = append(replicas, fmt.Sprintf("broker %d (%s)", id, e.Failed[id]))
	}
	return fmt.Sprintf("replica: offset %d is stored on the leader but not on %s; a failover may lose it",
		e.Offset, strings.Join(replicas, ", "))
}

func (*ReplicationError) Fault() (failure.Code, fault.Number) { return failure.Replication, 0 }

// NotEnoughReplicasError reports that the ISR is smaller than min.insync.replicas.
type NotEnoughReplicasError struct {
	ISR    []BrokerID
	Min    int
	Stored bool // the write was already appended to the leader's log
}

func (e *NotEnoughReplicasError) Error() string {
	s := fmt.Sprintf("replica: not enough in-sync replicas: have %d (ISR %v), need %d", len(e.ISR), e.ISR, e.Min)
	if e.Stored {
		return s + "; the write is in the leader's log but is not acknowledged"
	}
	return s + "; nothing was stored"
}

func (e *NotEnoughReplicasError) Fault() (failure.Code, fault.Number) {
	if e.Stored {
		return failure.NotEnough, fault.NotEnoughReplicasAfterAppend
	}
	return failure.NotEnough, 0
}

// DivergenceError reports that a follower's log diverges from the leader's. Neither log was modified.
type DivergenceError struct {
	Leader, Follower BrokerID
	Offset           int64 // first offset at which the logs differ
	Detail           string
}

func (e *DivergenceError) Error() string {
	return fmt.Sprintf("replica: the log of broker %d diverges from leader %d at offset %d: %s; "+
		"nothing was changed; run logbook recover",
		e.Follower, e.Leader, e.Offset, e.Detail)
}

func (*DivergenceError) Fault() (failure.Code, fault.Number) { return failure.Diverged, 0 }

// CommittedError reports that a follower has paused, because following its leader would truncate
// committed records. Neither log was modified.
type CommittedError struct {
	Leader, Follower BrokerID
	From, To         int64 // the committed offsets [From, To) that the leader lacks
}

func (e *CommittedError) Error() string {
	return fmt.Sprintf("replica: broker %d has stopped replicating, because its leader, broker %d, "+
		"lacks the committed records at offsets %d to %d", e.Follower, e.Leader, e.From, e.To-1)
}

func (*CommittedError) Fault() (failure.Code, fault.Number) { return failure.Diverged, 0 }

// RefusedError reports that the leader rejected a follower's fetch.
type RefusedError struct {
	By     BrokerID
	Reason Reason
	Detail string
}

func (e *RefusedError) Error() string {
	s := fmt.Sprintf("replica: broker %d rejected the fetch: %s", e.By, e.Reason)
	if e.Detail != "" {
		s += ": " + e.Detail
	}
	return s
}

func (*RefusedError) Fault() (failure.Code, fault.Number) { return failure.Unavailable, 0 }

// UnreachableError reports a lost connection to a broker.
type UnreachableError struct {
	Broker BrokerID
	Detail string
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("replica: broker %d is unreachable: %s", e.Broker, e.Detail)
}

func (*UnreachableError) Fault() (failure.Code, fault.Number) { return failure.Unavailable, 0 }
