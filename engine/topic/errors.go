package topic

import (
	"fmt"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// NameError reports an invalid name for a topic, consumer, group or member.
type NameError struct {
	What   string // "topic", "consumer", "group", "member"
	Name   string
	Reason string
	Want   string // describes the valid names; if empty, the rules for topic names apply
}

func (e *NameError) Error() string {
	if e.Want != "" {
		return fmt.Sprintf("%s name %q %s; use %s", e.What, e.Name, e.Reason, e.Want)
	}
	return fmt.Sprintf("%s name %q %s; use up to %d letters, digits, '.', '_' and '-'", e.What, e.Name, e.Reason, MaxNameLength)
}

func (e *NameError) Fault() (failure.Code, fault.Number) {
	if e.What == "group" {
		return failure.BadRequest, fault.InvalidGroupID
	}
	return failure.BadRequest, fault.InvalidTopicException
}

// UnknownError reports that a topic does not exist.
type UnknownError struct{ Name string }

func (e *UnknownError) Error() string {
	return fmt.Sprintf("topic %q does not exist; create it first", e.Name)
}

func (*UnknownError) Fault() (failure.Code, fault.Number) { return failure.UnknownTopic, 0 }

// ExistsError reports that a topic already exists.
type ExistsError struct{ Name string }

func (e *ExistsError) Error() string {
	return fmt.Sprintf("topic %q already exists", e.Name)
}

func (*ExistsError) Fault() (failure.Code, fault.Number) { return failure.TopicExists, 0 }

// PartitionError reports a partition number that is out of range.
type PartitionError struct {
	Topic     string
	Partition int
	Count     int
}

func (e *PartitionError) Error() string {
	return fmt.Sprintf("topic %q has no partition %d: it has partitions 0 to %d", e.Topic, e.Partition, e.Count-1)
}

func (*PartitionError) Fault() (failure.Code, fault.Number) { return failure.UnknownPartition, 0 }

// CountError reports an invalid partition count.
type CountError struct {
	Topic string
	Count int
}

func (e *CountError) Error() string {
	return fmt.Sprintf("topic %q: invalid partition count %d: must be from 1 to %d", e.Topic, e.Count, MaxPartitions)
}

func (*CountError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidPartitions
}

// PartitionerError reports an unknown partitioner name.
type PartitionerError struct{ Name string }

func (e *PartitionerError) Error() string {
	return fmt.Sprintf("unknown partitioner %q; use %q, %q, %q or %q", e.Name, CRC32.Name(), Murmur2.Name(), SHA256.Name(), FNV1a.Name())
}

func (*PartitionerError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// FewerError reports a request to resize a topic to fewer partitions than it has, or to the same number. The count can
// only grow, because removing partitions would lose their records.
type FewerError struct {
	Name          string
	Count, Wanted int
}

func (e *FewerError) Error() string {
	return fmt.Sprintf("topic %q has %d partitions; cannot change to %d because the count can only be increased", e.Name, e.Count, e.Wanted)
}

func (*FewerError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidPartitions
}
