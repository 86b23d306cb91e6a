package service

import (
	"cmp"
	"errors"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/share"
	"logbook/engine/internal/schedule"
)

// Acknowledge accepts, releases or rejects records that a member of a share group has acquired.
//
// Errors: share.ErrNotAcquired, *share.AckError, coordinator.ErrSharedElsewhere (the records will be delivered
// again), UnknownTopic, UnknownPartition, NotLeader, NotCoordinator, Unavailable.
func (s *Service) Acknowledge(name, member string, p Partition, acks []share.Ack, done func(error)) {
	if _, err := s.PartitionState(p); err != nil {
		done(err)
		return
	}
	s.shares.withPartition(name, p, false, func(v *sharePartition, err error) {
		if err == nil {
			err = v.state.Acknowledge(s.now(), member, acks)
		}
		if err != nil && !errors.Is(err, share.ErrNotAcquired) {
			done(err)
			return
		}
		v.onChange(func(failed error) { done(cmp.Or(err, failed)) })
	})
}

// ReleaseShare releases the records that a member has acquired in the given partitions.
func (s *Service) ReleaseShare(name, member string, ps []Partition, done func()) {
	latch := schedule.NewLatch(len(ps) + 1)
	for _, p := range ps {
		if s.shares.find(name, p) == nil {
			latch.CountDown(done)
			continue
		}
		s.shares.withPartition(name, p, false, func(v *sharePartition, err error) {
			left := func(error) {
				if v != nil && v.closeErr == nil && v.isIdle() {
					v.close(coordinator.ErrSharedElsewhere) // drop the idle in-memory state; the next request reloads it from the coordinator
				}
				latch.CountDown(done)
			}
			if err != nil || !v.state.Leave(member) {
				left(err)
				return
			}
			v.onChange(left)
		})
	}
	latch.CountDown(done)
}
