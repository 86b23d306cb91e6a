package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/record"
)

// missedDeletions tracks keys that were deleted in the source but still exist in the target. This happens when a
// tombstone is written and compacted away between two mirror runs. The mirror writes a replacement tombstone to the
// target for each such key, so that restoring from the target does not bring the key back.
//
// Each target record must map to a distinct source offset, so that the mirror can resume and translate consumer
// offsets. A replacement tombstone has no source record, so it borrows the offset of a record that compaction removed.
type missedDeletions struct {
	keys  map[string]int64 // maps each key to the offset of its last record in the target
	order []string         // the keys that still need a tombstone, most recently written first
	gap   int64            // the next unused source offset, which a replacement tombstone can take
}

// findMissedDeletions finds the keys that have a value in the target and no record in the source.
func (c *partitionCopy) findMissedDeletions(ctx context.Context) error {
	if !c.compacts || c.initialEnd == 0 || c.next >= c.goal {
		return nil
	}
	keys := map[string]int64{}
	if err := c.scanOwnRecords(ctx, 0, true, func(r record.Record) {
		switch {
		case r.Key == nil:
		case r.Value == nil:
			delete(keys, string(r.Key))
		default:
			keys[string(r.Key)] = r.Offset
		}
	}); err != nil {
		return err
	}
	live := len(keys)
	if _, err := scan(ctx, c.from, c.p, logStart, logEnd, func(r record.Record) error {
		delete(keys, string(r.Key))
		return nil
	}); err != nil {
		return err
	}
	c.deletions.keys, c.deletions.gap = keys, max(c.deletions.gap, c.targetEnd)
	// If source and target have no record or key in common, the target may be an unrelated topic. Queue no tombstones in
	// that case, because they would delete all its keys.
	if c.matched || len(keys) < live {
		c.deletions.order = slices.SortedFunc(maps.Keys(keys), func(a, b string) int { return cmp.Compare(keys[b], keys[a]) })
	}
	return nil
}

// observe must be called for each record written to the target. It marks the record's source offset as used, and
// removes the record's key from the set of keys to delete.
func (d *missedDeletions) observe(r record.Record) {
	d.gap = max(d.gap, r.Offset+1)
	if r.Key != nil {
		delete(d.keys, string(r.Key)) // the key has a newer record, so it needs no tombstone
	}
}

// replayDeletions writes tombstones to the target for keys that no longer exist in the source.
//
// The tombstones fill a gap that compaction left in the source's offsets, ending at gapEnd. A gap of three offsets
// allows at most three tombstones, so target offsets never get ahead of source offsets.
func (c *partitionCopy) replayDeletions(ctx context.Context, gapEnd int64) error {
	for d := &c.deletions; d.gap < gapEnd && len(d.order) > 0; d.order = d.order[1:] {
		if _, missed := d.keys[d.order[0]]; !missed {
			continue
		}
		tombstone := record.Record{Offset: d.gap, Key: []byte(d.order[0]), Timestamp: time.Now()}
		d.observe(tombstone)
		if err := c.addToBatch(ctx, tombstone, c.codec); err != nil {
			return err
		}
	}
	return nil
}

func staleKeysError(keys int) error {
	return fmt.Errorf("the target topic still has %d keys that were deleted in the source; %s", keys, startOverAdvice)
}
