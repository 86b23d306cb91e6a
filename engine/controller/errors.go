package controller

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/replica"
)

// LeaderStillAvailableError reports that no election is needed. Failover only replaces a failed leader.
type LeaderStillAvailableError struct {
	Partition Partition
	Leader    replica.BrokerID
}

func (e *LeaderStillAvailableError) Error() string {
	return fmt.Sprintf("controller: broker %d still leads %s; failover only replaces a failed leader, so stop it first", e.Leader, e.Partition)
}

func (*LeaderStillAvailableError) Fault() (failure.Code, fault.Number) {
	return failure.LeaderAvailable, 0
}

// NoEligibleReplicaError reports that no replica can lead without losing acknowledged records. The assignment is
// unchanged.
type NoEligibleReplicaError struct {
	Partition Partition
	Leader    replica.BrokerID
	Reasons   map[replica.BrokerID]string // why each replica is ineligible
}

func (e *NoEligibleReplicaError) Error() string {
	var why []string
	for _, id := range slices.Sorted(maps.Keys(e.Reasons)) {
		why = append(why, fmt.Sprintf("broker %d (%s)", id, e.Reasons[id]))
	}
	if e.Leader == replica.None {
		return fmt.Sprintf("controller: %s has no leader, and no replica can be elected: %s; start the brokers that are down",
			e.Partition, cmp.Or(strings.Join(why, ", "), "none of its brokers is running"))
	}
	if len(why) == 0 {
		return fmt.Sprintf("controller: no replica of %s can replace leader %d: it has no other replica; "+
			"start that broker if it is down, repair its log if it is corrupt, "+
			"or put the log's directory back; if the log is gone for good, "+
			"`logbook recover %s %d --replica %[2]d` replaces it with an empty one",
			e.Partition, e.Leader, e.Partition.Topic, e.Partition.ID)
	}
	return fmt.Sprintf("controller: no replica of %s can replace leader %d: %s; bring one of the in-sync replicas back",
		e.Partition, e.Leader, strings.Join(why, ", "))
}

func (*NoEligibleReplicaError) Fault() (failure.Code, fault.Number) { return failure.NoEligible, 0 }

// DivergenceError reports that two leader candidates have different records at the same offset. The controller cannot
// tell which is correct, and changes nothing.
type DivergenceError struct {
	Partition     Partition
	First, Second replica.BrokerID
	Offset        int64 // first offset at which the logs differ
}

func (e *DivergenceError) Error() string {
	return fmt.Sprintf("controller: the logs of brokers %d and %d diverge in %s at offset %d; nothing was changed: inspect both and stop the incorrect broker",
		e.First, e.Second, e.Partition, e.Offset)
}

func (*DivergenceError) Fault() (failure.Code, fault.Number) { return failure.Diverged, 0 }

// UnknownPartitionError reports that a topic or partition does not exist.
type UnknownPartitionError struct{ Partition Partition }

func (e *UnknownPartitionError) Error() string {
	return fmt.Sprintf("controller: partition %s does not exist; create its topic first", e.Partition)
}

func (*UnknownPartitionError) Fault() (failure.Code, fault.Number) {
	return failure.UnknownPartition, 0
}

// StaleError reports a change based on an outdated assignment.
type StaleError struct {
	Partition Partition
	Proposed  replica.Assignment
	Present   replica.Assignment
}

func (e *StaleError) Error() string {
	return fmt.Sprintf("controller: stale leader or ISR change for %s: it proposes version %d in leader epoch %d, but the partition is at version %d in epoch %d",
		e.Partition, e.Proposed.Version, e.Proposed.LeaderEpoch, e.Present.Version, e.Present.LeaderEpoch)
}

func (*StaleError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// ReassignmentError reports an invalid partition reassignment.
type ReassignmentError struct {
	Partition Partition
	Reason    string
}

func (e *ReassignmentError) Error() string {
	return fmt.Sprintf("controller: cannot reassign %s: %s", e.Partition, e.Reason)
}

func (*ReassignmentError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidReplicaAssignment
}

// ErrNotMoving is returned when there is no reassignment to cancel.
var ErrNotMoving = fault.New(failure.BadRequest, fault.NoReassignmentInProgress, "controller: no reassignment is in progress for the partition")

// ErrNoReassignment is returned by controllers that do not support reassignment.
var ErrNoReassignment = fault.New(failure.BadRequest, 0, "controller: only the quorum controller supports reassignment")

// EpochError reports that a leader epoch has reached MaxEpoch.
type EpochError struct{ Epoch int32 }

func (e *EpochError) Error() string {
	return fmt.Sprintf("controller: leader epoch %d has reached the maximum; look for a broker that reports a wrong epoch", e.Epoch)
}

func (*EpochError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// UnreachableError reports that a broker did not respond.
type UnreachableError struct {
	Broker replica.BrokerID
	Why    string
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("controller: broker %d cannot be reached: %s", e.Broker, e.Why)
}

func (*UnreachableError) Fault() (failure.Code, fault.Number) { return failure.Unavailable, 0 }

// BrokerError reports a request that names an invalid broker, needs more brokers than exist, or was sent to a broker
// that is not the controller.
type BrokerError struct{ Reason string }

func (e *BrokerError) Error() string { return "controller: " + e.Reason }

func (*BrokerError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// OtherBrokerError reports that the data directory belongs to a different broker id.
type OtherBrokerError struct{ Owner, Given replica.BrokerID }

func (e *OtherBrokerError) Error() string {
	return fmt.Sprintf("controller: the data directory belongs to broker %d, not %d; set LOGBOOK_BROKER_ID=%d or use another directory; nothing was changed",
		e.Owner, e.Given, e.Owner)
}

func (*OtherBrokerError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// BusyError reports a concurrent change to the same topic.
type BusyError struct{ Topic string }

func (e *BusyError) Error() string {
	return fmt.Sprintf("controller: another change of topic %q is in progress; try again", e.Topic)
}

func (*BusyError) Fault() (failure.Code, fault.Number) { return failure.Unavailable, 0 }

// NoControllerError reports that this broker is not the active controller.
type NoControllerError struct {
	Known replica.BrokerID // the active controller, or None if unknown
}

func (e *NoControllerError) Error() string {
	if e.Known == replica.None {
		return "controller: no active controller: an election is in progress, or a majority of the voters is unreachable; try again"
	}
	return fmt.Sprintf("controller: broker %d is the active controller; send the request there", e.Known)
}

func (e *NoControllerError) Fault() (failure.Code, fault.Number) {
	if e.Known != replica.None {
		return failure.NotCoordinator, 0
	}
	return failure.Unavailable, 0
}

// UnsureError reports that a change may or may not be committed, because it timed out or the active controller
// changed.
type UnsureError struct{}

func (e *UnsureError) Error() string {
	return "controller: the outcome is unknown because the active controller changed or the commit timed out; check the result before retrying"
}

func (*UnsureError) Fault() (failure.Code, fault.Number) { return failure.Unavailable, 0 }
