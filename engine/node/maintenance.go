package node

import (
	"context"
	"errors"
	"math"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/replica"
)

// DeleteRecords advances the log start offset of a partition that this node leads, at most to the high watermark, and
// returns the new value. The offset may lie inside a batch. Followers learn it through replication.
//
// Errors: *NotLeaderError, *NoReplicaError, *MissingReplicaError, *CorruptReplicaError, ErrClosed, and any error from
// commitlog.Log.AdvanceLogStart.
func (n *Node) DeleteRecords(p Partition, below int64) (int64, error) {
	// The high watermark follows the log start offset, so going further would commit unreplicated writes.
	return n.trimLog(p, func(l *commitlog.Log, hw int64) error { return advanceLogStart(l, min(below, hw)) })
}

// advanceLogStart raises the log start offset. It first snapshots the producer state, which could not be rebuilt once
// the segments are deleted.
func advanceLogStart(l *commitlog.Log, to int64) error {
	// Continue even if the snapshot fails, so that a corrupt segment can still be deleted. The producer state in the
	// deleted segments is then lost.
	_ = l.SnapshotProducers()
	return l.AdvanceLogStart(to)
}

// Retain applies retention below the high watermark to a partition that this node leads. Followers learn the new log
// start offset through replication.
func (n *Node) Retain(p Partition, r commitlog.Retention) error {
	_, err := n.trimLog(p, func(l *commitlog.Log, hw int64) error {
		// With a high watermark of 0, no record is committed, so nothing may be deleted. Do not pass 0 to the log as the
		// deletion limit, because there it means "unlimited".
		if hw == 0 {
			return nil
		}
		r.Below = hw
		_, err := l.Retain(r)
		return err
	})
	return err
}

// ExpireTornCopies deletes the copies of torn tails that retention has passed, on a leader or follower.
func (n *Node) ExpireTornCopies(p Partition, r commitlog.Retention) {
	if d, err := n.lookupOpen(p); err == nil {
		d.log.ExpireTornCopies(r)
	}
}

// Roll rolls the active segment of a leader or follower if its first batch is at least age old.
//
// Errors: *NoReplicaError, and errors from opening or writing the log.
func (n *Node) Roll(p Partition, age time.Duration) error {
	d, err := n.lookupOpen(p)
	if err != nil {
		return err
	}
	_, err = d.log.Roll(age)
	return d.checkCorruption(err)
}

// RollByArrival rolls the active segment of a leader or follower if its first batch arrived at least
// age ago, or if the whole log is older than retention; see commitlog.Log.RollByArrival.
//
// It returns the same errors as Roll.
func (n *Node) RollByArrival(p Partition, age, retention time.Duration) error {
	d, err := n.lookupOpen(p)
	if err != nil {
		return err
	}
	_, err = d.log.RollByArrival(age, retention)
	return d.checkCorruption(err)
}

// SnapshotProducers ensures that a leader or follower has a recent producer snapshot, which it needs when it becomes
// leader. It skips offline replicas.
func (n *Node) SnapshotProducers(p Partition) error {
	d, err := n.lookupUsable(p)
	if err != nil {
		return nil // skip an offline replica; its failure is reported to the controller separately
	}
	return d.checkCorruption(d.log.SnapshotProducers())
}

// ExpireProducers makes a leader or follower forget its idle producers; see commitlog.Log.ExpireProducers. A producer
// that returns may continue with any sequence number. It skips replicas whose log is not open.
func (n *Node) ExpireProducers(p Partition, idle time.Duration) {
	d, err := n.lookupOpen(p)
	if err != nil {
		return
	}
	d.mu.Lock() // keeps an append from completing between the two steps
	defer d.mu.Unlock()
	expired := d.log.ExpireProducers(idle)
	if d.producers != nil {
		d.producers.expire(expired)
	}
}

// Compact compacts a replica's closed segments that are below the last stable offset and older than age.
// tombstoneAge is the topic's delete.retention.ms. As in Kafka, each replica compacts independently.
//
// Errors: *NoReplicaError, and any error from opening or compacting the log.
func (n *Node) Compact(p Partition, tombstoneAge, age time.Duration) error {
	d, err := n.lookupOpen(p)
	if err != nil {
		return err
	}
	// A later record may yet be truncated or aborted. If it had replaced its key's committed value,
	// the key would be left with none.
	stable, err := d.log.StableOffset(d.hw.Load())
	if err == nil {
		if d.hasFollowerBelow(stable) {
			// Keep all tombstones while a connected follower lags, because a follower that misses a tombstone must copy the
			// whole log again.
			tombstoneAge = math.MaxInt64
		}
		_, err = d.log.CompactEligible(tombstoneAge, age, stable)
	}
	return d.checkCorruption(err)
}

// SetSegmentBytes changes the size at which a replica's segments roll.
func (n *Node) SetSegmentBytes(p Partition, size int64) {
	if d, err := n.lookupOpen(p); err == nil {
		d.log.SetSegmentBytes(size)
	}
}

// SetMergeSpan limits how long a merge of a replica's segments can postpone their deletion; see
// commitlog.Log.SetMergeSpan.
func (n *Node) SetMergeSpan(p Partition, span time.Duration) {
	if d, err := n.lookupOpen(p); err == nil {
		d.log.SetMergeSpan(span)
	}
}

// SetEagerCompaction keeps a replica's compaction from waiting for more records; see
// commitlog.Log.SetEagerCompaction.
func (n *Node) SetEagerCompaction(p Partition, eager bool) {
	if d, err := n.lookupOpen(p); err == nil {
		d.log.SetEagerCompaction(eager)
	}
}

func (n *Node) trimLog(p Partition, deleteFn func(l *commitlog.Log, hw int64) error) (start int64, err error) {
	d, state, err := n.snapshot(p, false)
	if err != nil {
		return 0, err
	}
	err = d.checkCorruption(deleteFn(d.log, state.HighWatermark))
	start, first := d.log.StartOffset(), d.log.FirstOffset()
	d.runEffects(d.step(func(r replica.Machine) []replica.Effect { return r.Trimmed(n.now(), start, first) }))
	return start, err
}

// CatchUp makes a follower compare its log with the leader's and fetch up to the leader's log end offset. If the logs
// diverge, it fails and changes nothing. It calls done once with the outcome.
//
// Errors: any error from replica.CatchUp, *NoReplicaError, *MissingReplicaError, *CorruptReplicaError, ErrClosed.
func (n *Node) CatchUp(p Partition, done func(error)) { n.runCommand(p, replica.Machine.CatchUp, done) }

// Recover makes a follower truncate any divergent records, catch up with the leader and rejoin the ISR. If the
// partition directory is missing, the follower starts from an empty log.
func (n *Node) Recover(p Partition, done func(error)) {
	d, err := n.lookupDriver(p)
	if err != nil {
		done(err)
		return
	}
	d.mu.Lock()
	_, missing := errors.AsType[*MissingReplicaError](d.openErr)
	d.mu.Unlock()
	if a := d.assigned.Load(); missing && a != nil {
		if err := n.Create(p); err != nil {
			done(err)
			return
		}
		n.Assign(p, *a)
	}
	n.runCommand(p, replica.Machine.Recover, done)
}

func (n *Node) runCommand(
	p Partition, start func(replica.Machine, time.Time, uint64) []replica.Effect, done func(error),
) {
	d, err := n.lookupDriver(p)
	if err != nil {
		done(err)
		return
	}
	d.mu.Lock()
	switch {
	case d.machine == nil:
		err = d.openErr
	case d.stopErr != nil:
		err = d.stopErr
	}
	if err != nil {
		d.mu.Unlock()
		done(err)
		return
	}
	id := d.addWaiter(func(err error) { done(n.wrapError(p, err)) })
	d.mu.Unlock()
	d.post(func() []replica.Effect {
		d.observe(Command, Event{})
		return d.step(func(r replica.Machine) []replica.Effect { return start(r, n.now(), id) })
	})
}

// CommandAndWait starts an asynchronous replica operation and blocks until it finishes or ctx is done. Pass
// (*Node).CatchUp or (*Node).Recover as command.
func (n *Node) CommandAndWait(ctx context.Context, p Partition, command func(*Node, Partition, func(error))) error {
	result := make(chan error, 1)
	command(n, p, func(err error) { result <- err })
	n.pump()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Scrub verifies a replica's whole log, so that corruption in rarely read records is found while other replicas still
// have them.
//
// Errors: *NoReplicaError, *MissingReplicaError, *OpenReplicaError, *CorruptReplicaError, *commitlog.CorruptionError,
// ErrClosed.
func (n *Node) Scrub(p Partition) error {
	d, err := n.lookupOpen(p)
	if err != nil {
		return err
	}
	return d.checkCorruption(d.log.Verify())
}
