// Package offsets defines the types for committed offsets, which package consumer re-exports. They are separate so that
// package stream, and therefore every client, does not depend on the file system packages.
package offsets

import (
	"fmt"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/topic"
)

// Key names the partition, and the consumer or group, that an offset is committed for.
type Key struct {
	Consumer  string // consumer ID or group name
	Topic     string
	Partition int
}

func (p Key) String() string {
	return fmt.Sprintf("%s in %s/%d", p.Consumer, p.Topic, p.Partition)
}

// Validate checks that the consumer name, topic name and partition number are valid.
//
// Errors: *topic.NameError, *topic.PartitionError.
func (p Key) Validate() error {
	if err := topic.CheckName("consumer", p.Consumer); err != nil {
		return err
	}
	if err := topic.CheckName("topic", p.Topic); err != nil {
		return err
	}
	if p.Partition < 0 || p.Partition >= topic.MaxPartitions {
		return &topic.PartitionError{Topic: p.Topic, Partition: p.Partition, Count: topic.MaxPartitions}
	}
	return nil
}

// Store keeps committed offsets: the next offset to fetch after a restart. It is
// safe for concurrent use.
type Store interface {
	// Committed returns the committed offset; ok is false if there is none. It can fail with *CorruptionError.
	Committed(p Key) (offset int64, ok bool, err error)
	// Commit stores an offset durably and atomically. It returns *RegressionError if the offset would decrease,
	// *CorruptionError if the stored offset is corrupt (it is left unchanged), or *topic.NameError.
	Commit(p Key, offset int64) error
	Close() error
}

// RegressionError reports an attempt to commit an offset below the committed offset.
type RegressionError struct {
	Key               Key
	Committed, Wanted int64
}

func (e *RegressionError) Error() string {
	return fmt.Sprintf("consumer: cannot commit offset %d for %s: it is below the committed offset %d; to replay, seek without committing",
		e.Wanted, e.Key, e.Committed)
}

func (*RegressionError) Fault() (failure.Code, fault.Number) { return failure.Regression, 0 }

// NegativeOffsetError reports a commit or seek with a negative offset.
type NegativeOffsetError struct {
	Key    Key
	Offset int64
}

func (e *NegativeOffsetError) Error() string {
	return fmt.Sprintf("consumer: offset %d for %s is negative; offsets count from 0", e.Offset, e.Key)
}

func (*NegativeOffsetError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// CorruptionError reports a corrupt offset file.
type CorruptionError struct {
	File   string
	Reason string
	Err    error
}

func (e *CorruptionError) Error() string {
	s := "consumer: committed offset in " + e.File + " is corrupt: " + e.Reason
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s + "; nothing was changed: restore the file, or remove it to start over"
}

func (*CorruptionError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

func (e *CorruptionError) Unwrap() error { return e.Err }

// CommitBeyondEndError reports an attempt to commit an offset beyond the log end offset.
type CommitBeyondEndError struct {
	Key         Key
	Wanted, End int64
}

func (e *CommitBeyondEndError) Error() string {
	return fmt.Sprintf("consumer: cannot commit offset %d for %s: the log end offset is %d", e.Wanted, e.Key, e.End)
}

func (*CommitBeyondEndError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// CheckCommit checks that an offset to be committed is between 0 and the log end offset.
//
// Errors: *NegativeOffsetError, *CommitBeyondEndError.
func CheckCommit(p Key, offset, end int64) error {
	switch {
	case offset < 0:
		return &NegativeOffsetError{Key: p, Offset: offset}
	case offset > end:
		return &CommitBeyondEndError{Key: p, Wanted: offset, End: end}
	}
	return nil
}
