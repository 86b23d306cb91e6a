package service

import (
	"errors"
	"fmt"

	"logbook/engine/commitlog"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/topicconfig"
	"logbook/engine/node"
)

// maintain runs the periodic maintenance and schedules the next run.
func (s *Service) maintain() {
	s.runAsync(func() {
		s.hooks.LoadAll()
		if s.cfg.SkipMaintenance != nil && s.cfg.SkipMaintenance() {
			s.after(s.maintainEvery(), s.maintain)
			return
		}
		s.maintainPartitions(func(p Partition, err error) {
			if !errors.Is(err, node.ErrClosed) {
				s.logger.Error("retention or compaction failed", "partition", p, "error", err)
			}
		})
		s.hooks.ExpireOffsets()
		s.after(s.maintainEvery(), s.maintain)
	})
}

// Maintain rolls old segments and applies retention and compaction to all replicas on this broker, and returns when that is done.
// The broker also does this every Config.MaintainEvery.
func (s *Service) Maintain() error {
	if s.isClosed() {
		return ErrClosed
	}
	var errs []error
	s.maintainPartitions(func(p Partition, err error) {
		errs = append(errs, fmt.Errorf("retention or compaction of %s failed: %w", p, err))
	})
	return errors.Join(errs...)
}

func (s *Service) maintainPartitions(onError func(Partition, error)) {
	s.maintenance.Lock()
	defer s.maintenance.Unlock()
	for _, p := range s.node.Partitions() {
		t := s.Image().Topic(p.Topic)
		if t == nil {
			continue
		}
		if err := s.maintainPartition(p, s.topicConfig(t)); err != nil {
			onError(p, err)
		}
	}
}

func (s *Service) maintainPartition(p Partition, set *topicconfig.Config) error {
	s.configureLog(p, set)
	s.node.ExpireProducers(p, s.producerExpiration())
	if IsInternal(p.Topic) {
		return nil
	}
	var problems []error
	// note collects the errors of the steps below. It ignores PoisonedError (the log is unusable after an earlier write
	// failure), which one bad disk could produce for thousands of logs.
	note := func(err error) {
		if !fault.Is[*commitlog.PoisonedError](err) {
			problems = append(problems, err)
		}
	}
	note(s.node.Roll(p, set.RollAge))
	note(s.node.SnapshotProducers(p))
	if set.Compact {
		note(s.node.Compact(p, set.TombstoneRetention, set.MinCompactionLag))
	}
	if set.RetentionAge > 0 || set.RetentionBytes > 0 {
		keep := s.cfg.Retention
		keep.Age, keep.Bytes = set.RetentionAge, set.RetentionBytes
		// Ignore NotLeaderError: only the leader applies retention, and followers adopt its log start offset.
		if err := s.node.Retain(p, keep); !fault.Is[*node.NotLeaderError](err) {
			note(err)
		}
	}
	return errors.Join(problems...)
}

// configureLog passes the topic's segment.bytes to a replica's log.
func (s *Service) configureLog(p Partition, set *topicconfig.Config) {
	s.node.SetSegmentBytes(p, set.SegmentBytes)
}

// flushPolicy returns the limits on acknowledged but not yet fsynced data, from the topic's flush.* settings.
func (s *Service) flushPolicy(p Partition) commitlog.Unsynced {
	if t := s.Image().Topic(p.Topic); t != nil {
		return t.Unsynced()
	}
	return commitlog.Unsynced{}
}
