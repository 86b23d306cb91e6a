package service

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// maintainer applies retention and compaction to this broker's logs, and scrubs them.
//
// A broker that has lost contact with the controller may have missed a longer retention or another
// cleanup.policy. What it deleted would be gone from every replica once it leads again. So it
// deletes only what was due while its metadata was current, and catches up afterwards.
type maintainer struct {
	s          *Service
	mu         sync.Mutex  // serializes retention and compaction passes
	passOwed   atomic.Bool // a pass is to run as soon as the metadata is current
	passQueued atomic.Bool // that pass is waiting to start
	// currentUntil is until when the metadata counts as current; nil if the controller cannot tell.
	currentUntil atomic.Pointer[time.Time]
}

// maintain runs the periodic maintenance and schedules the next run.
func (m *maintainer) maintain() {
	m.s.runAsync(func() {
		m.s.groups.LoadAll()
		m.s.dir.saveMetadataMark()
		m.runPass()
		m.s.after(m.maintainEvery(), m.maintain)
	})
}

func (m *maintainer) runPass() {
	if m.s.cfg.SkipMaintenance != nil && m.s.cfg.SkipMaintenance() {
		return
	}

	m.maintainPartitions(func(p Partition, err error) {
		if !errors.Is(err, node.ErrClosed) {
			m.s.logger.Error("retention or compaction failed", "partition", p, "error", err)
		}
	})
	if _, current := m.deletionTime(); current {
		m.s.groups.ExpireOffsets()
	}
}

// metadataAsOf returns the last time at which this broker's metadata was known to be current, and
// whether that is the present. The time is zero if it has not been current since the start. It
// applies to metadata that is read after the call.
func (m *maintainer) metadataAsOf() (asOf time.Time, current bool) {
	now := m.s.now()
	until := m.currentUntil.Load()
	if until == nil || len(m.s.view.Load().brokers) == 1 { // a single broker cannot miss a change
		return now, true
	}
	if until.IsZero() {
		return time.Time{}, false
	}

	if overdue := m.s.livenessNow().Sub(*until); overdue > 0 {
		return now.Add(-overdue), false
	}
	return now, true
}

// deletionTime is metadataAsOf for a step that deletes. If that step is held back, it arranges for
// another pass.
func (m *maintainer) deletionTime() (asOf time.Time, current bool) {
	asOf, current = m.metadataAsOf()
	if !current {
		m.passOwed.Store(true)
	}
	return asOf, current
}

// maintainIfUrgent starts a pass ahead of time if one was held back, or if a topic has changed while
// one of its replicas is out of sync. That replica may be on a full disk, which the records that have
// just expired would fill again. It runs on the controller's event loop.
func (m *maintainer) maintainIfUrgent(old, next *metadata.Image) {
	if old != next && len(next.Brokers()) > 1 && altersUnderReplicated(old, next) {
		m.passOwed.Store(true)
	}
	if !m.passOwed.Load() {
		return
	}

	_, current := m.metadataAsOf()
	if current && m.passQueued.CompareAndSwap(false, true) {
		// The delay lets a broker that has just returned become the leader of its partitions.
		m.s.afterUnlessClosed(m.s.cfg.HealthEvery, func() { m.s.runAsync(m.runPass) })
	}
}

// altersUnderReplicated reports whether a topic with a replica outside the ISR has new settings.
func altersUnderReplicated(old, next *metadata.Image) bool {
	underReplicated := func(a replica.Assignment) bool { return len(a.ISR) < len(a.Replicas) }
	return slices.ContainsFunc(old.Diff(next), func(r metadata.Record) bool {
		if r.Topic == nil {
			return false
		}
		was, t := old.Topic(r.Topic.Name), next.Topic(r.Topic.Name)
		return was != nil && t != nil && slices.ContainsFunc(t.Partitions, underReplicated)
	})
}

// Maintain rolls old segments and applies retention and compaction to all replicas on this broker, and returns when that is done.
// The broker also does this every Config.MaintainEvery.
func (s *Service) Maintain() error {
	if s.isClosed() {
		return ErrClosed
	}
	var errs []error
	s.maintainer.maintainPartitions(func(p Partition, err error) {
		errs = append(errs, fmt.Errorf("retention or compaction of %s failed: %w", p, err))
	})
	return errors.Join(errs...)
}

func (m *maintainer) maintainPartitions(onError func(Partition, error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.passOwed.Store(false)
	m.passQueued.Store(false)

	for _, p := range m.s.node.Partitions() {
		t := m.s.Image().Topic(p.Topic)
		if t == nil {
			continue
		}
		if err := m.maintainPartition(p, m.s.topicConfig(t)); err != nil {
			onError(p, err)
		}
	}
}

func (m *maintainer) maintainPartition(p Partition, set *topicconfig.Config) error {
	m.s.configureLog(p, set)
	if _, current := m.deletionTime(); current {
		m.s.node.ExpireProducers(p, m.producerExpiration())
	}
	if IsInternal(p.Topic) {
		return nil
	}
	var problems []error
	// note collects the errors of the steps below. It ignores PoisonedError (the log is unusable after an earlier write
	// failure), which one bad disk could produce for thousands of logs.
	note := func(err error) {
		if !fault.Is[*commitlog.PoisonedError](err) && !isReplicaGone(err) {
			problems = append(problems, err)
		}
	}
	note(m.rollPartition(p, set))
	note(m.s.node.SnapshotProducers(p))
	note(m.s.node.DeleteBelowStart(p))
	note(m.compactPartition(p))
	note(m.retainPartition(p))
	return errors.Join(problems...)
}

// isReplicaGone reports whether a step failed only because its replica was deleted, moved or
// reopened meanwhile.
func isReplicaGone(err error) bool {
	return fault.Is[*node.NoReplicaError](err) || errors.Is(err, commitlog.ErrClosed)
}

// rollPartition starts a new segment of a replica if its topic's settings call for one.
func (m *maintainer) rollPartition(p Partition, set *topicconfig.Config) error {
	if err := m.s.node.RollByArrival(p, set.RollAge, set.RetentionAge); err != nil {
		return err
	}
	if !set.Compact || set.MaxCompactionLag == math.MaxInt64 {
		return nil
	}
	return m.s.node.Roll(p, set.MaxCompactionLag) // as in Kafka, this lag counts from the timestamp
}

// mergeSpansPerRetention makes a merge of segments postpone a deletion by at most 1/64 of retention.ms.
const mergeSpansPerRetention = 64

// compactPartition compacts a replica if its topic says so. Like retainPartition, it reads the
// settings anew, because the step before it may have waited for a hung disk.
func (m *maintainer) compactPartition(p Partition) error {
	_, current := m.deletionTime()
	t := m.s.Image().Topic(p.Topic)
	if !current || t == nil {
		return nil
	}

	set := m.s.topicConfig(t)
	if !set.Compact {
		return nil
	}
	m.s.node.SetMergeSpan(p, set.RetentionAge/mergeSpansPerRetention)
	m.s.node.SetEagerCompaction(p, set.MaxCompactionLag != math.MaxInt64 || set.RetentionBytes > 0)
	return m.s.node.Compact(p, set.TombstoneRetention, set.MinCompactionLag)
}

// retainPartition applies retention to a partition if this broker leads it. The followers adopt its
// log start offset.
func (m *maintainer) retainPartition(p Partition) error {
	asOf, current := m.deletionTime()
	t := m.s.Image().Topic(p.Topic)
	if asOf.IsZero() || t == nil {
		return nil
	}

	set := m.s.topicConfig(t)
	keep := commitlog.Retention{Age: set.RetentionAge, Bytes: set.RetentionBytes, AsOf: asOf}
	m.s.node.ExpireTornCopies(p, keep)
	if !current && m.s.checkLease(p) == nil {
		keep.Bytes = 0 // it still accepts writes, so the log may have outgrown the limit only since
	}
	if keep.Age == 0 && keep.Bytes == 0 {
		return nil
	}

	err := m.s.node.Retain(p, keep)
	if fault.Is[*node.NotLeaderError](err) {
		return nil
	}
	return err
}

// configureLog passes the topic's segment.bytes to a replica's log.
func (s *Service) configureLog(p Partition, set *topicconfig.Config) {
	s.node.SetSegmentBytes(p, set.SegmentBytes)
}

func (m *maintainer) maintainEvery() time.Duration {
	if ms, ok := m.s.Image().BrokerSetting(m.s.cfg.ID, metadata.CleanerBackoff); ok {
		return time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
	}
	return m.s.cfg.MaintainEvery
}

func (m *maintainer) producerExpiration() time.Duration {
	if ms, ok := m.s.Image().BrokerSetting(m.s.cfg.ID, metadata.ProducerExpiration); ok {
		return time.Duration(ms) * time.Millisecond
	}
	return 24 * time.Hour
}
