package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"logbook/engine/failure"
)

// Committed returns a group's committed offsets. knownEpoch is the highest coordinator epoch that the caller has seen.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) Committed(name string, knownEpoch int32, done func(map[Partition]int64, error)) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		if err == nil && knownEpoch > sh.epoch {
			err = &failure.Error{
				Code:    failure.NotCoordinator,
				Message: fmt.Sprintf("broker %d coordinated the group in epoch %d, and a newer coordinator was elected in epoch %d", s.cfg.ID, sh.epoch, knownEpoch),
			}
		}
		if err != nil {
			done(nil, err)
			return
		}
		s.CommittedWithMetadata(name, func(noted map[Partition]OffsetAndMetadata, err error) {
			if err != nil {
				done(nil, err)
				return
			}
			offsets := make(map[Partition]int64, len(noted))
			for p, o := range noted {
				offsets[p] = o.Offset
			}
			done(offsets, nil)
		})
	})
}

// CommittedWithMetadata returns a group's committed offsets with their metadata.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) CommittedWithMetadata(name string, done func(map[Partition]OffsetAndMetadata, error)) {
	s.shards.withOffsetsShard(name, func(sh *shard, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		h := sh.groups[name]
		if h == nil {
			sh.confirmLeadership(func(err error) { done(map[Partition]OffsetAndMetadata{}, err) })
			return
		}
		h.enqueue(queuedOp{fail: func(err error) { done(nil, err) }, run: func() {
			out := h.liveOffsets()
			sh.confirmLeadership(func(err error) { done(out, err) })
		}})
	})
}

// CommittedWithPending passes a group's committed offsets to done, and reports which of them may still change. An offset
// is unstable (KIP-447) if an open transaction has a pending commit for the same partition.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) CommittedWithPending(name string, done func(offsets map[Partition]OffsetAndMetadata, unstable map[Partition]bool, err error)) {
	s.shards.withOffsetsShard(name, func(sh *shard, err error) {
		if err != nil {
			done(nil, nil, err)
			return
		}
		unstable := map[Partition]bool{}
		// Read the pending offsets before the committed ones. In the opposite order, a transaction could commit between the
		// two reads, and an outdated offset would be reported as stable.
		if h := sh.groups[name]; h != nil {
			for _, offsets := range h.pending {
				for p := range offsets {
					unstable[p] = true
				}
			}
		}
		s.CommittedWithMetadata(name, func(offsets map[Partition]OffsetAndMetadata, err error) { done(offsets, unstable, err) })
	})
}

// StableOffsets fetches a group's committed offsets and requires them to be stable, like OffsetFetch with RequireStable.
//
// It fails with the code Undecided if an open transaction has a pending commit for one of the listed partitions. An
// empty list means all partitions. Other errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) StableOffsets(name string, partitions []Partition, done func(map[Partition]int64, error)) {
	s.CommittedWithPending(name, func(noted map[Partition]OffsetAndMetadata, unstable map[Partition]bool, err error) {
		for p := range unstable {
			if len(partitions) == 0 || slices.Contains(partitions, p) {
				err = cmp.Or[error](err, &failure.Error{
					Code: failure.Undecided, Message: fmt.Sprintf("the offset of %s in group %q is pending in an open transaction; try again when it has completed", p, name),
				})
			}
		}
		offsets := map[Partition]int64{}
		for p, o := range noted {
			offsets[p] = o.Offset
		}
		done(offsets, s.host.Fail(err))
	})
}
