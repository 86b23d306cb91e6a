package mirror

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// resume finds the source offset from which to continue an earlier copy. A record's source offset can be higher than
// its target offset, because records deleted before the copy leave no gaps in the target. So resume takes the last
// copied records and searches the source for the same content. The result is at least the target's end offset.
// If nothing shows that the source records before it were copied, resume fails with a *ConflictError.
func (c *partitionCopy) resume(ctx context.Context) error {
	if !c.topic.created {
		if _, err := c.awaitCommitted(ctx); err != nil {
			return err
		}
	}
	first, err := c.to.Offset(ctx, c.p, stream.Earliest, noTime)
	if err != nil {
		return err
	}
	if c.initialEnd, err = c.to.Offset(ctx, c.p, stream.Latest, noTime); err != nil || c.initialEnd == 0 {
		return err
	}
	c.targetEnd = c.initialEnd
	start, err := c.from.Offset(ctx, c.p, stream.Earliest, noTime)
	if err != nil {
		return err
	}
	end, err := c.from.Offset(ctx, c.p, stream.Latest, noTime)
	if err != nil {
		return err
	}
	err = c.findResumePoint(ctx, first, start, end)
	if _, other := errors.AsType[*ConflictError](err); other && !c.ignoreTimestamps && c.targetLogAppendTime {
		c.ignoreTimestamps, c.pairs, c.next = true, nil, logStart
		err = c.findResumePoint(ctx, first, start, end)
	}
	if err != nil {
		return err
	}
	// Copied records that the source has since compacted away had offsets too. Leaving them out would
	// make every earlier offset translate too high.
	c.pairs = append(c.pairs, offsetPair{max(c.next, c.deletions.gap), c.targetEnd})
	c.reportProgress(max(0, int(c.initialEnd-first)-c.reported))
	oldest, err := c.translate(ctx, start)
	if err != nil {
		return err
	}
	c.archive = oldest > first
	if oldest < first && !c.compacts {
		c.task.warn("%s: the target has deleted its first %d records, and the source may still have some of them; %s", c.p, first, deletedAdvice)
	}
	return nil
}

// findResumePoint sets c.next to the first source offset that has not been copied. Its arguments are the target's log
// start offset and the source's offset range.
func (c *partitionCopy) findResumePoint(ctx context.Context, targetStart, sourceStart, sourceEnd int64) error {
	same, err := c.sameOffsets(ctx, sourceStart, targetStart, sourceEnd)
	switch {
	case err != nil:
		return err
	case same:
		c.next, c.matched = c.targetEnd, true
	case targetStart == c.initialEnd: // retention has emptied the target, so there are no records to compare
		c.next = max(c.targetEnd, sourceStart)
		return c.checkExpired(ctx, sourceStart)
	default:
		if err := c.align(ctx, max(targetStart, c.targetEnd-tailRecords), sourceStart, sourceEnd); err != nil {
			return err
		}
	}
	return nil
}

// checkExpired checks the source records that a copy into an emptied target would skip. They may never have been copied,
// so skipping them is safe only if the target's retention would delete them anyway.
func (c *partitionCopy) checkExpired(ctx context.Context, sourceStart int64) error {
	if sourceStart >= c.next {
		return nil
	}
	config, err := targetConfig(ctx, c.task.to, c.p.Topic)
	if err != nil {
		return err
	}
	cutoff := time.Now().UnixMilli() - retentionLimit(config.Effective, "retention.ms")
	_, err = scan(ctx, c.from, c.p, sourceStart, c.next, func(r record.Record) error {
		if !isExpired(r, cutoff) {
			return c.resumeError("the target has deleted all its records, so nothing shows which ones were copied")
		}
		return nil
	})
	return err
}

// resumeError reports that the end of the target cannot be matched with a position in the source.
func (c *partitionCopy) resumeError(reason string) error {
	return &ConflictError{Partition: c.p, Offset: c.targetEnd - 1, Reason: reason}
}

// compareWindow is how many records on each side of the resume point are read when comparing the source with the
// target.
const compareWindow = 100

// sameOffsets reports whether the last copied records have the same offsets in the source and the target. It returns
// false if none of those records is unique, because duplicates could match by coincidence.
func (c *partitionCopy) sameOffsets(ctx context.Context, start, first, end int64) (bool, error) {
	if c.targetEnd-1 < start || c.targetEnd > end {
		return false, nil
	}
	var at [2]map[int64]digest
	var times [2]map[digest]int
	for i, log := range []stream.Transport{c.from, c.to} {
		at[i], times[i] = map[int64]digest{}, map[digest]int{}
		from, to := max([]int64{start, first}[i], c.targetEnd-compareWindow), min(end, c.targetEnd+compareWindow*int64(1-i))
		if _, err := scan(ctx, log, c.p, from, to, func(r record.Record) error {
			d := c.digest(r)
			at[i][r.Offset] = d
			times[i][d]++
			return nil
		}); err != nil {
			return false, err
		}
	}
	uniqueMatch := false
	for offset, d := range at[0] {
		if offset >= c.targetEnd {
			continue
		}
		if there, ok := at[1][offset]; ok && there != d {
			return false, nil
		} else if ok {
			uniqueMatch = uniqueMatch || times[0][d] == 1 && times[1][d] == 1
		}
	}
	_, last := at[0][c.targetEnd-1]
	return last && uniqueMatch, nil
}

// tailRecords is how many of the target's last records are looked for in the source to find the resume point.
const tailRecords = 1 << 17

// digest is a hash of a record's content.
type digest [16]byte

func (c *partitionCopy) digest(r record.Record) digest {
	if c.ignoreTimestamps {
		r.Timestamp = noTime
	}
	h := sha256.New()
	hashRecord(h, r)
	return digest(h.Sum(nil)[:len(digest{})])
}

// chain combines a record's hash with the previous record's hash, so that identical records can be told apart by what
// precedes them.
func (d digest) chain(before digest) digest {
	both := sha256.Sum256(append(before[:], d[:]...))
	return digest(both[:len(d)])
}

// align finds the target's last records in the source and resumes after them.
func (c *partitionCopy) align(ctx context.Context, tail, start, end int64) error {
	const ambiguous = -1
	targetOffsets := map[digest]int64{} // maps a record's hash to its target offset, or to -1 if several records have that hash
	add := func(d digest, offset int64) {
		if _, twice := targetOffsets[d]; twice {
			offset = ambiguous
		}
		targetOffsets[d] = offset
	}
	copied := map[int64]digest{} // the hash of the record at each target offset
	// The previous record's hash, or zero at the start of a scan. It helps to tell records with identical content apart.
	var before digest
	none := before
	newest := int64(-1) // the offset of the target's last record
	if _, err := scan(ctx, c.to, c.p, tail, c.targetEnd, func(r record.Record) error {
		d := c.digest(r)
		copied[r.Offset], newest = d, r.Offset
		add(d, r.Offset)
		if before != none {
			add(d.chain(before), r.Offset)
		}
		before = d
		return nil
	}); err != nil {
		return err
	}
	oldest, below, sawAmbiguous := end, int64(0), false
	last := int64(-1)     // target offset of the last match
	inPlace := true       // no source record differs from the target's record at the same offset
	unmatched := int64(0) // source records after the last match and below the target's end offset
	scanned := int64(0)   // source records so far
	missing := int64(0)   // source records before the last match for which the target has no offset
	newestDigest, hasNewest := copied[newest], false
	before = none
	if _, err := scan(ctx, c.from, c.p, start, end, func(r record.Record) error {
		oldest = min(oldest, r.Offset)
		scanned++
		if r.Offset < c.targetEnd {
			below++
			unmatched++
		}
		d := c.digest(r)
		hasNewest = hasNewest || d == newestDigest
		if there, ok := copied[r.Offset]; ok && there != d {
			inPlace = false
		}
		target, ok := targetOffsets[d]
		if ok && target == ambiguous && before != none {
			if one, ok := targetOffsets[d.chain(before)]; ok {
				target = one
			}
		}
		before = d
		switch {
		case !ok:
			return nil
		case target == ambiguous && last < 0:
			sawAmbiguous = true
			return nil
		case target == ambiguous && !c.compacts && copied[last+1] != d:
			return nil
		case target == ambiguous:
			target = last + 1
		}
		// Records were copied in order, so a real match lies between the previous match and the end of the target log. Any
		// other match is a different record with the same content.
		if target <= last || target >= c.targetEnd {
			return nil
		}
		if n := len(c.pairs); n == 0 || r.Offset-target != c.pairs[n-1].source-c.pairs[n-1].target {
			c.pairs = append(c.pairs, offsetPair{r.Offset, target})
		}
		last, c.next, unmatched = target, r.Offset+1, 0
		missing = scanned - (target + 1)
		return nil
	}); err != nil {
		return err
	}
	switch {
	case last < 0 && !sawAmbiguous && oldest >= c.targetEnd: // no match, because all the records copied earlier are gone from the source
		c.next = oldest
	case end < c.targetEnd:
		return &ConflictError{Partition: c.p, Offset: end, Reason: "the target is longer than the source"}
	case last < 0 && sawAmbiguous && below < c.targetEnd:
		// There is no way to tell which source record was copied last. The candidates have identical content, and deletions
		// in the source mean that offsets cannot be compared either.
		return c.resumeError("the last records are identical, so the resume point is ambiguous")
	case last < 0 && (!sawAmbiguous || !inPlace), last >= 0 && last < c.targetEnd-1 && !c.compacts:
		return &ConflictError{Partition: c.p, Offset: c.targetEnd - 1, Reason: "the records differ"}
	case missing > 0 && !c.compacts: // replicas of a compacted topic may differ in what they keep
		return c.resumeError(fmt.Sprintf("the target lacks %d earlier records of the source", missing))
	case last >= 0 && unmatched > countGaps(copied, last+1, c.targetEnd):
		// Resuming at the target's end offset would skip these records, and the target has not compacted that many.
		return c.resumeError("the target has records twice, or records that are not from the source")
	}
	if newest >= 0 && !hasNewest {
		if err := c.scanOwnRecords(ctx, newest, false, func(record.Record) {}); err != nil {
			return err
		}
	}
	if c.matched = last >= 0; c.matched {
		c.deletions.gap = c.next + c.targetEnd - 1 - last
	}
	c.next = max(c.next, c.targetEnd)
	return nil
}

// countGaps returns the number of offsets in [start, end) that have no record.
func countGaps(records map[int64]digest, start, end int64) int64 {
	gaps := end - start
	for offset := range records {
		if offset >= start {
			gaps--
		}
	}
	return gaps
}
