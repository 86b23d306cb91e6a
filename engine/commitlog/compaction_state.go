package commitlog

import (
	"errors"
	"io/fs"
	"slices"
	"sort"
	"time"
)

// Compaction retains tombstones and transaction markers for a while, so that a lagging consumer still sees them. The
// retention period starts when compaction first sees the record (KIP-534), not at the record's timestamp, which can be
// old in mirrored data. These times are stored as checksummed JSON in the file "cleaned".

const cleanedName = "cleaned"

// compactionState is a log's compaction progress, stored in the file named "cleaned". Losing it is safe, because
// compaction then starts over.
type compactionState struct {
	Version int               `json:"version"`
	Rounds  []compactionRound `json:"rounds"` // when compaction first saw each offset range, in offset order
	// Oldest is the time at which the retention period began for the oldest tombstone or transaction marker that awaits
	// removal. It is nil if there is none.
	Oldest *int64 `json:"oldest_tombstone_ms,omitempty"`
	// Clean is the offset below which each key has at most one record.
	Clean int64 `json:"clean_below,omitempty"`
	// Purged is the offset below which compaction may have removed tombstones or transaction markers. The leader uses it
	// to detect that a lagging follower may have missed one.
	Purged int64 `json:"purged_below,omitempty"`
	// Scanned is the offset up to which this replica has run compaction. Between Purged and Scanned, only superseded and
	// aborted records were removed. An offset gap above Scanned was left by another replica or an earlier release, so it
	// may have held a tombstone.
	Scanned int64 `json:"scanned_below,omitempty"`

	unreadable bool // the file may hold stale offsets, so the next truncation must overwrite it
}

func (c *compactionState) clone() compactionState {
	out := *c
	out.Rounds = slices.Clone(c.Rounds)
	return out
}

// compactionRound records when a range of offsets was first compacted. The retention period of the tombstones in that
// range starts then. Compactions that are close together in time share one entry.
type compactionRound struct {
	// Below is the exclusive end of the offset range. The range starts where the previous entry's range ends.
	Below int64 `json:"below_offset"`
	Since int64 `json:"since_ms"` // time of the earliest compaction merged into this entry
	At    int64 `json:"at_ms"`    // time of the latest one, at which the retention period starts
}

// roundsPerRetention keeps the compaction history to about 64 entries per tombstone retention period. With a retention
// of 64 minutes, for example, compactions within one minute share an entry.
const roundsPerRetention = 64

// recordRound starts the tombstone retention period for the offsets below endOffset that compaction sees for the first
// time. age is the length of that period.
func (c *compactionState) recordRound(endOffset int64, now time.Time, age time.Duration) {
	n := len(c.Rounds)
	if n > 0 && c.Rounds[n-1].Below >= endOffset {
		return
	}
	window := (age / roundsPerRetention).Milliseconds()
	if n > 0 && now.UnixMilli() >= c.Rounds[n-1].Since && now.UnixMilli()-c.Rounds[n-1].Since < window {
		c.Rounds[n-1].Below, c.Rounds[n-1].At = endOffset, now.UnixMilli()
		return
	}
	over := now.Add(-age).UnixMilli()
	for len(c.Rounds) > 1 && c.Rounds[1].At < over {
		c.Rounds = c.Rounds[1:] // tombstone retention has expired for the two oldest offset ranges, so merge them into one
	}
	c.Rounds = append(c.Rounds, compactionRound{Below: endOffset, Since: now.UnixMilli(), At: now.UnixMilli()})
}

// firstSeen returns when the record at offset first went through compaction.
//
// The saved time can be in the future if the clock has since been set back. In that case, firstSeen substitutes the
// time of a compaction that ran after the clock change, if there is one.
func (c *compactionState) firstSeen(offset int64, now time.Time) time.Time {
	i := sort.Search(len(c.Rounds), func(i int) bool { return c.Rounds[i].Below > offset })
	at := c.Rounds[i].At
	for ; i < len(c.Rounds) && at > now.UnixMilli(); i++ {
		at = min(at, c.Rounds[i].At)
	}
	return time.UnixMilli(at)
}

// readCompactionState loads the saved compaction progress. If the file is missing or corrupt, it returns an empty
// state, which only delays the removal of tombstones.
func (l *Log) readCompactionState() (c compactionState) {
	err := readMetaFile(l.fs, l.path(cleanedName), &c)
	byOffset := func(i, j int) bool { return c.Rounds[i].Below < c.Rounds[j].Below }
	if err != nil || c.Version != 1 || !sort.SliceIsSorted(c.Rounds, byOffset) {
		if !errors.Is(err, fs.ErrNotExist) {
			l.opt.Logger.Warn("cannot read the compaction state; tombstones will be retained longer",
				"file", l.path(cleanedName), "error", err)
		}
		return compactionState{Version: 1, unreadable: isAccessError(err)}
	}
	// In a directory shared with Apache Kafka, compact from the start again, because Kafka may have changed the segments.
	if l.adopted {
		c.Clean, c.Scanned = 0, 0
	}
	return c
}

// writeCompactionState saves c to the file "cleaned" and then makes it the in-memory state. l.writeMu must be held.
func (l *Log) writeCompactionState(c compactionState) error {
	if err := writeMetaFile(l.fs, l.path(cleanedName), c); err != nil {
		return err
	}
	l.compactionState.Store(&c)
	return nil
}

// truncateCompactionState discards the compaction progress at and above endOffset, because a truncated log reuses
// those offsets.
func (l *Log) truncateCompactionState(endOffset int64) error {
	c := l.compactionState.Load().clone()
	i := sort.Search(len(c.Rounds), func(i int) bool { return c.Rounds[i].Below > endOffset })
	if i < len(c.Rounds) {
		c.Rounds[i].Below = endOffset
		c.Rounds = c.Rounds[:i+1]
	} else if !c.unreadable && max(c.Clean, c.Purged, c.Scanned) <= endOffset {
		return nil
	}
	c.Clean, c.Purged, c.Scanned = min(c.Clean, endOffset), min(c.Purged, endOffset), min(c.Scanned, endOffset)
	return l.writeCompactionState(c)
}
