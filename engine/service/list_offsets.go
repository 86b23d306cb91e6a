package service

import (
	"time"

	"logbook/engine/node"
	"logbook/engine/record"
)

// Where selects the offset that ListOffset returns.
type Where string

const (
	Earliest Where = "earliest" // the log start offset
	Latest   Where = "latest"   // the last stable offset, which is the end of the log for a read_committed consumer
	Safe     Where = "safe"     // the high watermark
	AtTime   Where = "time"     // the first offset at or after a timestamp, or the high watermark if there is none
)

// ListOffset looks up a partition's earliest or latest offset, or the offset for a timestamp.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, BadRequest, Unavailable, Damaged (corrupt log).
func (s *Service) ListOffset(p Partition, where Where, at time.Time, done func(offset int64, look node.PartitionState, err error)) {
	err := s.Image().Check(p)
	var look node.PartitionState
	if err == nil {
		look, err = s.node.PartitionState(p)
	}
	if err == nil {
		err = s.checkLease(p)
	}
	if err == nil && where != Earliest {
		err = s.checkLogEndKnown(p)
	}
	if err == nil && !look.Settled && where != Earliest {
		err = &node.OffsetNotAvailableError{Partition: p, Broker: s.cfg.ID, HighWatermark: look.HighWatermark}
	}
	switch {
	case err != nil:
		done(0, look, s.wrapError(err))
	case where == Earliest:
		done(look.LogStartOffset, look, nil)
	case where == Safe:
		done(look.HighWatermark, look, nil)
	case where == Latest && look.LastStableOffset < 0:
		done(0, look, unavailable("cannot read the log to determine the last stable offset; try again"))
	case where == Latest:
		done(look.LastStableOffset, look, nil)
	case where == AtTime:
		s.runAlways(func() {
			offset, err := s.node.OffsetForTime(p, record.Nanos(at))
			done(offset, look, s.wrapError(err))
		})
	default:
		done(0, look, badRequest("unknown offset selector %q; it must be %s, %s or %s", where, Earliest, Latest, AtTime))
	}
}

// EpochEnd returns the end offset of a leader epoch, like Kafka's OffsetForLeaderEpoch.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, Unavailable, Damaged (corrupt log).
func (s *Service) EpochEnd(p Partition, epoch int32) (int32, int64, error) {
	if err := s.Image().Check(p); err != nil {
		return -1, -1, s.wrapError(err)
	}
	e, end, err := s.node.EpochEnd(p, epoch)
	return e, end, s.wrapError(err)
}

// PartitionState returns the offsets and the leader epoch of a partition that this broker leads.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, Unavailable, Damaged (corrupt log).
func (s *Service) PartitionState(p Partition) (node.PartitionState, error) {
	if err := s.Image().Check(p); err != nil {
		return node.PartitionState{}, s.wrapError(err)
	}
	look, err := s.node.PartitionState(p)
	if err == nil {
		err = s.checkLease(p)
	}
	return look, s.wrapError(err)
}

// Newest returns the offset and timestamp of the record with the largest timestamp below the high watermark, or offset
// -1 if there is none. It reads the whole partition.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, Unavailable, Damaged (corrupt log).
func (s *Service) Newest(p Partition) (offset int64, at time.Time, err error) {
	offset = -1
	look, err := s.PartitionState(p)
	if err != nil {
		return offset, at, err
	}
	for from := look.LogStartOffset; from < look.HighWatermark; {
		_, chunk, err := s.node.Read(p, from, 256<<10, look.LeaderEpoch, false)
		if err != nil {
			return -1, at, s.wrapError(err)
		}
		if chunk.Next <= from {
			break
		}

		fetched := Fetched{Frames: chunk.Frames, Format: look.Format}
		for r, err := range fetched.Records(from) {
			if err != nil {
				return -1, at, s.wrapError(err)
			}
			if offset < 0 || record.Nanos(r.Timestamp) > record.Nanos(at) {
				offset, at = r.Offset, r.Timestamp
			}
		}
		from = chunk.Next
		chunk.Free()
	}
	return offset, at, nil
}
