package commitlog

import (
	"math"
	"time"
)

// Roll starts a new segment if the timestamp of the active segment's first batch is at least age
// old, which makes that segment eligible for retention and compaction. It reports whether it rolled.
// A caller that runs periodically should use [Log.RollByArrival].
//
// Errors: ErrClosed, *PoisonedError.
func (l *Log) Roll(age time.Duration) (bool, error) {
	return l.rollIf(func(v *view) bool {
		first, _ := v.segments[len(v.segments)-1].firstTimes()
		return l.isAged(first, age)
	})
}

// RollByArrival is like [Log.Roll], but measures age from the append of the first batch, so that
// records with old timestamps do not get a segment for every call. If that batch was appended before
// Open, its timestamp counts instead.
//
// If retention is positive, it also rolls once the whole log is older than that, so that
// [Log.Retain] can delete it.
func (l *Log) RollByArrival(age, retention time.Duration) (bool, error) {
	return l.rollIf(func(v *view) bool {
		first, arrival := v.segments[len(v.segments)-1].firstTimes()
		return l.isAged(max(first, arrival), age) || retention > 0 && l.isAllOlderThan(v, retention)
	})
}

// rollIf rolls the active segment if it is not empty and isDue returns true.
func (l *Log) rollIf(isDue func(*view) bool) (bool, error) {
	if err := l.Usable(); err != nil {
		return false, err
	}
	// Check first without the write lock, to avoid waiting for appends when no roll is due.
	if v := l.view.Load(); v.size == 0 || !isDue(v) {
		return false, nil
	}

	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.Usable(); err != nil {
		return false, err
	}
	if v := l.view.Load(); v.size == 0 || !isDue(v) {
		return false, nil
	}

	if err := l.rollSegment(); err != nil {
		return false, l.poisonAndWrap(err)
	}
	l.publishView()
	return true, nil
}

// firstTimes returns the timestamp of an active segment's first batch and the time of its append,
// in Unix nanoseconds. The latter is MinInt64 if it is unknown.
func (s *segment) firstTimes() (timestamp, arrival int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.arrivalKnown {
		return s.index.firstTime, math.MinInt64
	}
	return s.index.firstTime, s.index.firstIndexed
}

// isAged reports whether a time differs from the present by age or more. Future times count too, so
// that a segment written under a wrong clock still rolls.
func (l *Log) isAged(nanos int64, age time.Duration) bool {
	now, t := l.opt.Now(), time.Unix(0, nanos)
	return !t.After(now.Add(-age)) || t.After(now.Add(age))
}

// isAllOlderThan reports whether every segment, including the active one, is older than age. It
// leaves it to Retain to report a segment whose age cannot be read.
func (l *Log) isAllOlderThan(v *view, age time.Duration) bool {
	deadline := l.opt.Now().Add(-age).UnixNano()
	for i := range v.segments {
		if old, err := l.isOlderThan(v.segments[i:], age, deadline); err != nil || !old {
			return false
		}
	}
	return true
}

// rollSegment closes the active segment and starts the next. It fsyncs the old segment first, under
// every policy. Otherwise a power failure could keep the new segment and lose the end of the old
// one, leaving a hole in the middle of the log.
func (l *Log) rollSegment() error {
	old := l.active
	if err := l.sealActive(); err != nil {
		return err
	}
	next, err := l.createSegment(old.end)
	if err != nil {
		return err
	}
	l.segments = append(l.segments, next) // views end before the new element, so they can share the array
	l.active = next
	l.sync.indexSavedAt = 0
	l.markAllSynced()
	if err := l.recordRoll(old); err != nil {
		return err
	}
	l.snapshotOnRoll(next.base)
	return nil
}

// recordRoll makes it durable that the segment after old exists, so that Open detects its loss.
func (l *Log) recordRoll(old *segment) error {
	l.unlistedWork += segmentWork(old.size)
	// Without the checkpoint, Open would take an offset gap at the end of a segment for lost records.
	if l.compacted.Load() || isWorthCheckpoint(l.unlistedWork, len(l.segments)) {
		return l.writeCheckpoint(nil)
	}
	return l.writeMark(false, true)
}
