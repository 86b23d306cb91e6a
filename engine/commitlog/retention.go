package commitlog

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Retention holds the limits for deleting old segments. A zero field means no limit.
type Retention struct {
	// Age deletes segments whose newest record is older than this. Deletion proceeds from the oldest segment and stops at
	// the first one that has not expired, even if later ones have older timestamps. A future timestamp, or -1 (no
	// timestamp), counts as the time of the append.
	Age time.Duration
	// Bytes deletes the oldest segments as long as at least this many bytes remain.
	Bytes int64
	// Below restricts deletion to records below this offset. A replica sets it to its high watermark,
	// so that no record is deleted before it is committed.
	Below int64
	// AsOf is the time at which Age is measured. Zero means the present.
	AsOf time.Time
}

// Retain applies the retention limits in r: it deletes the oldest segments and returns how many it deleted. It always
// keeps the active segment, to preserve the log end offset. Readers in a deleted segment get *OffsetOutOfRangeError.
// Retain works even if the log rejects appends because the disk is full.
//
// Errors: ErrClosed, *PoisonedError (an earlier write failed), or *CorruptionError (a segment is corrupt and has no
// index, so its age is unknown). Deletion stops before such a segment.
func (l *Log) Retain(r Retention) (int, error) {
	if r.Age < 0 || r.Bytes < 0 {
		return 0, fmt.Errorf("commitlog: retention of %v and %d bytes has a negative limit; use 0 for no limit",
			r.Age, r.Bytes)
	}
	defer l.ExpireTornCopies(r)

	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	unusable := l.Usable()
	if unusable != nil && !l.failedOnFullDisk() {
		return 0, unusable
	}
	n, err := l.countExpired(r)
	// A failed append may have rolled a new segment that readers cannot see yet. Keep the last segment that they can see,
	// because they still treat it as the active one.
	if unusable != nil {
		seen := l.view.Load().segments
		n = min(n, slices.Index(l.segments, seen[len(seen)-1]))
	}
	if n == 0 {
		return 0, err
	}
	if aerr := l.advanceStart(max(l.start, l.segments[n].base)); aerr != nil {
		return 0, aerr
	}
	return n, err
}

// DeleteBelowStart deletes the closed segments that end at or below the log start offset. There is
// one if the log start offset reached the end of the active segment before that was rolled.
//
// Errors: ErrClosed, *PoisonedError.
func (l *Log) DeleteBelowStart() error {
	if v := l.view.Load(); len(v.segments) < 2 || v.segments[1].base > v.start {
		return nil
	}

	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.Usable(); err != nil {
		return err
	}
	return l.advanceStart(l.start)
}

// failedOnFullDisk reports whether the log stopped accepting writes because the disk is full. Retention may still
// delete segments from such a log, to free space.
func (l *Log) failedOnFullDisk() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.diskFull && !l.closed.Load()
}

// countExpired returns the number of leading segments that r allows to be deleted.
func (l *Log) countExpired(r Retention) (int, error) {
	total := totalSize(l.segments)
	if r.AsOf.IsZero() {
		r.AsOf = l.opt.Now()
	}
	deadline := r.AsOf.Add(-r.Age).UnixNano()
	n := 0
	for ; n < len(l.segments)-1; n++ {
		s := l.segments[n]
		if r.Below > 0 && s.end > r.Below {
			break
		}
		// Check the size limit before the age limit. The size check reads no data, so it can also expire a corrupt segment.
		big := r.Bytes > 0 && total-s.size >= r.Bytes
		if !big {
			old, err := l.isOlderThan(l.segments[n:], r.Age, deadline)
			if err != nil {
				return n, err
			}
			if !old {
				break
			}
		}
		total -= s.size
	}
	return n, nil
}

// isOlderThan reports whether the newest record of segments[0] predates deadline.
//
// A record with a future timestamp must not block retention, so the broker's clock at indexing time is used instead.
// If even that time is in the future (the clock was wrong), the first later segment with a past timestamp decides.
func (l *Log) isOlderThan(segments []*segment, age time.Duration, deadline int64) (bool, error) {
	if age == 0 {
		return false, nil
	}
	now := l.opt.Now().UnixNano()
	for k, s := range segments {
		var newest, size int64
		// withIndex needs the segment size only to load an index from disk. The last (active) segment's index is always in
		// memory, so its size can stay 0.
		if k < len(segments)-1 {
			size = s.size
		}
		if err := s.withIndex(l, size, func(x *index) { newest = x.cappedTime }); err != nil {
			return false, err
		}
		if empty := newest == math.MinInt64; newest <= now && (k == 0 || !empty) {
			return newest < deadline, nil
		}
	}
	return false, nil
}
