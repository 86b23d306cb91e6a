package node

import (
	"errors"
	"fmt"
	"slices"

	"logbook/engine/commitlog"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/replica"
)

// ErrClosed is returned after the node or cluster has been closed.
var ErrClosed = fault.New(failure.Unavailable, fault.NotLeaderForPartition, "node: the broker is closed")

// ErrOpening is returned while a replica's log is being opened.
var ErrOpening = fault.New(failure.Unavailable, fault.NotLeaderForPartition,
	"node: the replica's log is being opened; try again")

// NoReplicaError means that the broker does not host the partition.
type NoReplicaError struct {
	Partition Partition
	Broker    BrokerID
}

func (e *NoReplicaError) Error() string {
	return fmt.Sprintf("node: broker %d has no replica of %s; refresh the metadata", e.Broker, e.Partition)
}

func (*NoReplicaError) Fault() (failure.Code, fault.Number) { return failure.NotLeader, 0 }

// MissingReplicaError means that a replica's log is gone. The log is not recreated automatically, because an empty log
// would hide the data loss.
type MissingReplicaError struct {
	Partition Partition
	Broker    BrokerID
	Dir       string
}

func (e *MissingReplicaError) Error() string {
	return fmt.Sprintf("node: broker %d: the log of %s in %s is missing; "+
		"if another replica leads, the quorum controller has it copied from there, "+
		"and with another controller you run `logbook recover %[4]s %[5]d --replica %[1]d`; "+
		"if the directory was moved, stop the broker and put it back; "+
		"otherwise `logbook failover %[4]s %[5]d` names the next step",
		e.Broker, e.Partition, e.Dir, e.Partition.Topic, e.Partition.ID)
}

func (*MissingReplicaError) Fault() (failure.Code, fault.Number) { return failure.Damaged, 0 }

// ReplicationError means that a write is in the leader's log, where it remains, but did not reach the whole ISR. It
// must not be acknowledged.
type ReplicationError struct {
	Partition Partition
	Leader    BrokerID
	Offset    int64               // base offset of the write
	Failed    map[BrokerID]string // the reason for each replica that lacks the write
	Err       error
}

func (e *ReplicationError) Error() string {
	return fmt.Sprintf("node: %s: %v", e.Partition, e.Err)
}

func (*ReplicationError) Fault() (failure.Code, fault.Number) { return failure.Replication, 0 }

func (e *ReplicationError) Unwrap() error { return e.Err }

// ReplicaDivergenceError means that two replicas have different records at the same offset, or that a follower is
// ahead of its leader. Nothing was changed.
type ReplicaDivergenceError struct {
	Partition        Partition
	Leader, Follower BrokerID // the brokers whose logs differ; during an election, these are two candidates
	Offset           int64    // first divergent offset
	Err              error
}

func (e *ReplicaDivergenceError) Error() string {
	return fmt.Sprintf("node: %s: %v", e.Partition, e.Err)
}

func (*ReplicaDivergenceError) Fault() (failure.Code, fault.Number) { return failure.Diverged, 0 }

func (e *ReplicaDivergenceError) Unwrap() error { return e.Err }

// NotLeaderError means that the broker is not the partition's leader.
type NotLeaderError struct {
	Partition   Partition
	Broker      BrokerID
	Leader      BrokerID // current leader, or replica.None if unknown
	LeaderEpoch int32
}

func (e *NotLeaderError) Error() string {
	if e.Leader == replica.None {
		return fmt.Sprintf("node: broker %d is not the leader of %s, and the leader is not known yet; try again",
			e.Broker, e.Partition)
	}
	return fmt.Sprintf("node: broker %d is not the leader of %s; the leader is broker %d (leader epoch %d)",
		e.Broker, e.Partition, e.Leader, e.LeaderEpoch)
}

func (*NotLeaderError) Fault() (failure.Code, fault.Number) { return failure.NotLeader, 0 }

// CorruptReplicaError means that a replica's log is corrupt, so it can neither lead nor follow. Its files are
// unchanged.
type CorruptReplicaError struct {
	Partition Partition
	Broker    BrokerID
	Err       error // a *commitlog.CorruptionError
}

func (e *CorruptReplicaError) Error() string {
	return fmt.Sprintf("node: broker %d cannot use its log of %s: %v; or, if another replica is in sync, "+
		"stop the broker, move the partition's directory away, start the broker, "+
		"run `logbook failover %s %d` if it still leads, "+
		"and then `logbook recover %[4]s %[5]d --replica %[1]d`",
		e.Broker, e.Partition, e.Err, e.Partition.Topic, e.Partition.ID)
}

func (*CorruptReplicaError) Fault() (failure.Code, fault.Number) { return failure.Damaged, 0 }

func (e *CorruptReplicaError) Unwrap() error { return e.Err }

// RepairedReplicaError means that a repair gave up records of a replica, which therefore serves no
// clients until it has been copied from another.
type RepairedReplicaError struct {
	Partition      Partition
	Broker         BrokerID
	ManualFailover bool // only an administrator can make another replica the leader
}

func (e *RepairedReplicaError) Error() string {
	var step string
	if e.ManualFailover {
		step = fmt.Sprintf("run `logbook failover %s %d` if it still leads; ",
			e.Partition.Topic, e.Partition.ID)
	}
	return fmt.Sprintf("node: a repair gave up records of %s on broker %d, so that replica waits to be "+
		"copied from another leader; %sto accept the loss instead, delete the file %s in its "+
		"directory and restart the broker", e.Partition, e.Broker, step, disk.RepairMarker)
}

func (*RepairedReplicaError) Fault() (failure.Code, fault.Number) { return failure.Damaged, 0 }

// OpenReplicaError means that a replica's log could not be opened for a reason other than corruption, such as a held
// lock or an I/O error.
type OpenReplicaError struct {
	Partition Partition
	Broker    BrokerID
	Err       error
}

func (e *OpenReplicaError) Error() string {
	return fmt.Sprintf("node: broker %d cannot open its log of %s: %v; "+
		"no records were changed; fix the cause, and the broker will retry",
		e.Broker, e.Partition, e.Err)
}

func (*OpenReplicaError) Fault() (failure.Code, fault.Number) {
	return failure.Unavailable, fault.KafkaStorageError
}

func (e *OpenReplicaError) Unwrap() error { return e.Err }

// First returns the first non-nil error with a count of the others, or nil. It keeps the message short when one disk
// problem affects thousands of replicas.
func First(errs []error) error {
	errs = slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	switch len(errs) {
	case 0:
		return nil
	case 1:
		return errs[0]
	}
	return fmt.Errorf("%w (and %d more errors)", errs[0], len(errs)-1)
}

// openError wraps a failure to open a log. It returns a *CorruptReplicaError only for actual corruption, because that
// error advises the operator to move the log away, which could lose the last good copy. Any other failure becomes an
// *OpenReplicaError.
func openError(p Partition, broker BrokerID, err error) error {
	if _, damaged := errors.AsType[*commitlog.CorruptionError](err); damaged {
		return &CorruptReplicaError{Partition: p, Broker: broker, Err: err}
	}
	return &OpenReplicaError{Partition: p, Broker: broker, Err: err}
}

// StaleLeaderError means that the client has seen a newer leader epoch than this broker's.
type StaleLeaderError struct {
	Partition          Partition
	Broker             BrokerID
	LeaderEpoch, Known int32
}

func (e *StaleLeaderError) Error() string {
	return fmt.Sprintf("node: broker %d is a stale leader of %s: "+
		"its leader epoch is %d, but the client has seen %d; refresh the metadata",
		e.Broker, e.Partition, e.LeaderEpoch, e.Known)
}

func (*StaleLeaderError) Fault() (failure.Code, fault.Number) {
	return failure.NotLeader, fault.UnknownLeaderEpoch
}

// OffsetNotAvailableError means that a newly elected leader has not established its high watermark yet, so more
// records may be committed than it can serve.
type OffsetNotAvailableError struct {
	Partition     Partition
	Broker        BrokerID
	HighWatermark int64 // the new leader's high watermark, which may still lag the previous leader's
}

func (e *OffsetNotAvailableError) Error() string {
	return fmt.Sprintf("node: broker %d has just become leader of %s "+
		"and does not know the high watermark beyond offset %d yet; try again",
		e.Broker, e.Partition, e.HighWatermark)
}

func (*OffsetNotAvailableError) Fault() (failure.Code, fault.Number) {
	return failure.Unavailable, fault.OffsetNotAvailable
}
