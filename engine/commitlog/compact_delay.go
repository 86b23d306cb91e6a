package commitlog

import (
	"errors"
	"time"

	"logbook/engine/record"
)

// A few updated keys can make a compaction rewrite every segment of a large log, and free next to
// nothing. Each new record replaces at most one old one, so the size of the new records is an
// estimate of what a compaction would free. Like Kafka's min.cleanable.dirty.ratio, dirtyRatio
// makes it wait until that is worth the rewrite.

// dirtyRatio is how many bytes a compaction may rewrite for each new byte.
const dirtyRatio = 8

// delayedPerMerge is how many waiting segments share a merge. They do not shrink, so a merge after
// each roll would copy the same records again and again.
const delayedPerMerge = 16

// compactionDelay tracks the records for which compaction has been put off. Log.compactMu guards
// it. It is not stored, so the first compaction after Open never waits.
type compactionDelay struct {
	since       time.Time // when the latest complete compaction began
	truncations int64     // Log.truncations at that time
	checkedEnd  int64     // the records that arrived since then delete nothing below this offset
	bytes       int64     // their size, up to checkedEnd
	unmerged    int       // how many segments of them have arrived since the latest merge
}

// SetEagerCompaction makes [Log.CompactEligible] remove replaced values at once, however much it
// has to rewrite for them. A log needs that if it promises a time by which they are gone, or if
// [Log.Retain] limits its size, where they would push out the latest values of other keys.
func (l *Log) SetEagerCompaction(eager bool) { l.eagerCompaction.Store(eager) }

// mayWait reports whether the compaction of the first n segments can be put off, because it would
// free little, delete no key and end no transaction.
func (c *compaction) mayWait(n int) bool {
	delay := &c.log.compactionDelay
	waited := c.now.Sub(delay.since)
	if c.log.eagerCompaction.Load() || delay.since.IsZero() || delay.truncations != c.view.truncations ||
		waited < 0 || waited >= c.tombstoneAge {
		return false
	}

	total := totalSize(c.view.segments[:n])
	if total <= largeSegment {
		return false
	}
	for _, s := range c.view.segments[:n] {
		if s.end <= delay.checkedEnd {
			continue
		}
		// If a segment cannot be read, the compaction reports the error.
		if c.forEachFrame(s, func(f record.Frame) error { return c.addDelayed(f, total) }) != nil {
			return false
		}
		delay.checkedEnd = s.end
		delay.unmerged++
	}
	return true
}

// takeMerge reports whether it is time to merge the waiting segments, and if so starts a new count.
func (d *compactionDelay) takeMerge() bool {
	if d.unmerged < delayedPerMerge {
		return false
	}
	d.unmerged = 0
	return true
}

// errDue ends the scan of mayWait.
var errDue = errors.New("commitlog: the compaction cannot wait")

// addDelayed counts a batch that may be new, in a log of total bytes. It returns errDue if the
// compaction must not wait any longer.
func (c *compaction) addDelayed(f record.Frame, total int64) error {
	delay := &c.log.compactionDelay
	if f.NextOffset() <= delay.checkedEnd {
		return nil
	}

	delay.bytes += int64(len(f.Bytes))
	if dirtyRatio*delay.bytes >= total || f.Attributes.Control() {
		return errDue
	}
	for c.it.Reset(f); c.it.Next(); {
		if r := c.it.Record(); r.Key != nil && r.Value == nil {
			return errDue
		}
	}
	return c.it.Err()
}
