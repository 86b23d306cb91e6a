package service

import (
	"cmp"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// A deletion waits for the followers for at most logStartTimeout, which is less than a client waits
// for the response, and asks them every logStartPoll.
const (
	logStartTimeout = 5 * time.Second
	logStartPoll    = 5 * time.Millisecond
)

// DeleteRecords moves the log start offset of a partition up to an offset, but not beyond the high
// watermark. done gets the new log start offset once every replica that may be elected has it.
// After an error, the leader may have deleted the records while a follower has not.
//
// Errors: BadRequest (an internal topic, or one with cleanup.policy=compact), UnknownTopic,
// UnknownPartition, NotLeader, OutOfRange, Unavailable, Damaged (corrupt log).
func (s *Service) DeleteRecords(p Partition, below int64, done func(int64, error)) {
	if err := cmp.Or(s.checkDeletable(p), s.checkLease(p)); err != nil {
		done(0, s.wrapError(err))
		return
	}

	s.runAlways(func() {
		start, err := s.node.DeleteRecords(p, below)
		if err != nil {
			done(start, s.wrapError(err))
			return
		}
		s.awaitLogStart(p, start, s.now().Add(logStartTimeout), func(err error) {
			done(start, s.wrapError(err))
		})
	})
}

// checkDeletable refuses the partitions whose oldest records can hold current state.
func (s *Service) checkDeletable(p Partition) error {
	image := s.Image()
	if err := image.Check(p); err != nil {
		return err
	}

	if IsInternal(p.Topic) {
		return fault.New(failure.BadRequest, fault.InvalidTopicException,
			"cannot delete records of the internal topic "+p.Topic+
				", which holds the committed offsets; delete a group or its offsets instead")
	}
	if c := s.topicConfig(image.Topic(p.Topic)); c.Compact && !c.Delete {
		return fault.New(failure.BadRequest, fault.PolicyViolation,
			"cannot delete records of topic "+p.Topic+", because with cleanup.policy=compact its "+
				"oldest records can be the current ones of their keys; write tombstones instead")
	}
	return nil
}

// awaitLogStart calls done when the log of every electable follower begins at start or later. Any
// other follower must have adopted that offset before it can join the ISR.
func (s *Service) awaitLogStart(p Partition, start int64, deadline time.Time, done func(error)) {
	followers, err := s.electableFollowers(p)
	if err != nil || len(followers) == 0 || start == 0 {
		done(err)
		return
	}

	ask := func(id BrokerID, answer func(adopted bool, err error)) {
		s.requestReports(id, []Partition{p}, func(r []ReplicaReport, err error) {
			answer(err == nil && r[0].LogStartOffset >= start, err)
		})
	}
	schedule.Gather(followers, ask, func(adopted []bool, _ []error) {
		behind := slices.Index(adopted, false)
		switch {
		case behind < 0:
			done(nil)
		case s.isClosed() || !s.now().Before(deadline):
			done(unavailable("broker %d has not deleted the records of %s before offset %d, and may "+
				"become its leader; try again when it is in sync", followers[behind], p, start))
		default:
			s.after(logStartPoll, func() {
				s.runAlways(func() { s.awaitLogStart(p, start, deadline, done) })
			})
		}
	})
}

// electableFollowers returns the other replicas that a clean election can choose, of a partition
// that this broker leads.
func (s *Service) electableFollowers(p Partition) ([]BrokerID, error) {
	st, err := s.node.Status(p)
	if err != nil {
		return nil, err
	}
	a := st.Assignment
	if st.Role != replica.Leader {
		return nil, &node.NotLeaderError{
			Partition: p, Broker: s.cfg.ID, Leader: a.Leader, LeaderEpoch: a.LeaderEpoch,
		}
	}

	all := slices.Concat(st.Counting, a.Eligible)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(id BrokerID) bool { return id == s.cfg.ID }), nil
}
