package commitlog

import (
	"cmp"
	"fmt"
	"math"
	"sort"
	"time"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
)

// Compaction ends by merging runs of small segments, so that their number follows the live data.
//
// A merge copies batches and joins adjacent fillers. It removes no record, marker or producer's
// batch, and changes no offset or leader epoch. The retention periods of tombstones and markers, the
// leader epochs and the producer snapshots are kept by offset, so it leaves them as they are.
//
// To merge the segments A, B and C, which the checkpoint lists with their exact sizes:
//
//  1. Write their batches to a temporary file, and fsync it.
//  2. Rename that file over A, and fsync the directory. This commits the merge.
//  3. Switch readers to the merged segment.
//  4. Remove the files of B and C, oldest first, each durably before the next.
//  5. List the merged segment in the checkpoint. A roll or retention may do so any time after step 3.
//
// No record is ever only in a temporary file. A crash before step 2 leaves the old segments. After
// it, A's file holds everything, and recovery sees that in one of two ways. Either the file's size
// differs from the checkpoint's, which step 1 ensures, or the checkpoint lists the merged segment and
// files remain inside it. Recovery then checks every batch of A's file, and only if they are intact
// and end where a listed segment and the last replaced file do, it repeats steps 4 and 5. Anything
// else is corruption, and no file is removed. So a merge needs no record of its intent, and many can
// share one write of the checkpoint.
//
// In a log with offset gaps, a merged file that had lost its end would pass that check. There step 5
// comes before step 4, so either the checkpoint has the file's size, or all replaced files remain.
//
// A truncation finds its segment by listing the directory, so it waits for step 4. If that step
// fails, the log is poisoned until Open has completed it.
//
// Releases up to 1.6.0 read the result, which has no new file or field. They refuse a log that
// crashed between step 2 and the end of steps 4 and 5. No order of steps avoids that: they accept
// neither an overlap nor a gap, and no single operation both extends one file and removes another.
// Their repair cuts A's file where the next remaining file begins. Because of the order in step 4,
// the remaining files hold everything from there on, so no record is lost or doubled.

// defaultMergeSpan suits a log with any time-based retention; see Log.SetMergeSpan.
const defaultMergeSpan = time.Minute

// largeSegment is the size above which a segment is not copied just to add less than it holds.
// Otherwise each small roll would cost a copy of the whole segment before it.
const largeSegment = 1 << 20

// SetMergeSpan limits how long a merge can postpone the deletion of a record by [Log.Retain], for
// which a segment is as old as its newest record. Compaction divides time into intervals of that
// length, and merges segments only if those that have records end in the same interval. The default
// is one minute. Zero means no limit, which suits a log without time-based retention.
func (l *Log) SetMergeSpan(span time.Duration) { l.mergeSpan.Store(int64(max(span, 0))) }

// mergeBelow merges the closed segments that end at or below an offset. Joining fillers makes room in
// a merged segment, so it repeats until nothing is left to merge.
func (c *compaction) mergeBelow(end int64) error {
	for {
		runs, err := c.log.planMerges(end)
		if err != nil || len(runs) == 0 {
			return err
		}

		// Recovery compares sizes with the checkpoint, so it must have no outdated or second size.
		if err := c.commit(c.log.saveSegmentList); err != nil {
			return err
		}
		mergeErr := c.mergeRuns(runs)
		listErr := c.commit(c.log.flushSegmentList)
		if err := cmp.Or(mergeErr, listErr); err != nil {
			return err
		}
	}
}

// planMerges returns the runs of closed segments below an offset that should each become one.
func (l *Log) planMerges(end int64) (runs [][]*segment, err error) {
	all := l.view.Load().segments
	below := sort.Search(len(all)-1, func(i int) bool { return all[i].end > end })
	if below < 2 {
		return nil, nil
	}

	room := l.mergeRoom()
	for rest := all[:below]; len(rest) > 1; {
		n, err := l.countMergeable(rest, room)
		if err != nil && !l.isDeleted(rest[0]) {
			return nil, err
		}
		if n > 1 {
			runs = append(runs, rest[:n])
		}
		rest = rest[max(n, 1):]
	}
	return runs, nil
}

// mergeRoom returns how many bytes a merge may write. A merge frees next to nothing, so it leaves
// half of the free space to the writes of this log and of others.
func (l *Log) mergeRoom() int64 {
	segments := l.view.Load().segments
	if free := disk.FreeSpace(segments[len(segments)-1].file); free >= 0 {
		return free / 2
	}
	return math.MaxInt64
}

// countMergeable returns how many of the leading segments should become one of at most room bytes.
func (l *Log) countMergeable(segments []*segment, room int64) (int, error) {
	first := segments[0]
	// The index stores offsets in 32 bits, and a file takes a disk block however small it is.
	limit := max(l.segmentBytes.Load(), blockBytes)
	n, total := 1, first.size
	for _, s := range segments[1:] {
		tooLarge := total > 0 && total+s.size > limit || total+s.size > room
		if tooLarge || s.end-first.base > math.MaxInt32 {
			break
		}
		n++
		total += s.size
	}

	n, err := l.countInOneSpan(segments[:n])
	if err != nil {
		return 0, err
	}
	// Recovery tells from the last batch which segments a merge has replaced, so it must have one.
	for n > 1 && segments[n-1].size == 0 {
		n--
	}
	if first.size > largeSegment && first.size > totalSize(segments[1:n]) {
		return 1, nil
	}
	return n, nil
}

// countInOneSpan returns how many of the leading segments may be merged under SetMergeSpan. The
// intervals are fixed, so that repeated merges do not add up to a longer delay.
func (l *Log) countInOneSpan(segments []*segment) (int, error) {
	span := l.mergeSpan.Load()
	if span == 0 || len(segments) == 1 {
		return len(segments), nil
	}

	seen := int64(math.MinInt64)
	for i, s := range segments {
		newest, err := l.newestTime(s)
		switch {
		case err != nil:
			return 0, err
		case newest == math.MinInt64: // the segment has no records
		case seen != math.MinInt64 && newest/span != seen/span:
			return i, nil
		default:
			seen = newest
		}
	}
	return len(segments), nil
}

// newestTime returns the time from which retention measures a closed segment's age, in Unix
// nanoseconds, or MinInt64 if the segment has no records.
func (l *Log) newestTime(s *segment) (newest int64, err error) {
	err = s.withIndex(l, s.size, func(x *index) { newest = x.cappedTime })
	return newest, err
}

func totalSize(segments []*segment) (total int64) {
	for _, s := range segments {
		total += s.size
	}
	return total
}

// mergeRuns merges each run. It skips one that retention has overtaken, or that no longer fits on
// the disk.
func (c *compaction) mergeRuns(runs [][]*segment) error {
	for _, run := range runs {
		if totalSize(run) > c.log.mergeRoom() {
			continue
		}
		if err := c.merge(run); err != nil && !c.log.isDeleted(run[0]) {
			return fmt.Errorf("commitlog: merging %d segments into %s: %w", len(run), run[0].path, err)
		}
	}
	return nil
}

func (c *compaction) merge(run []*segment) error {
	l := c.log
	w, err := c.buildMerged(run, true)
	if err == nil && w.size == run[0].size {
		w, err = c.buildMerged(run, false)
	}
	if err == nil {
		err = c.commit(func() error { return l.commitMerge(run, w) })
	}
	if err != nil {
		w.removeFile()
		return err
	}

	l.opt.Logger.Info("merged segments", "file", run[0].path, "segments", len(run), "bytes", w.size)
	c.result.Merged += len(run) - 1
	c.result.After -= totalSize(run) - w.size
	if err := l.discardMerged(run); err != nil {
		return err
	}
	return c.commit(l.saveSegmentListIfDue)
}

// commitMerge takes steps 2 and 3. After it succeeds, discardMerged must follow. l.writeMu must be held.
func (l *Log) commitMerge(run []*segment, w *rewriter) error {
	if _, err := l.replaceSegments(run, w); err != nil {
		return err
	}
	l.unlistedWork += segmentWork(w.size)

	if l.compacted.Load() {
		if err := l.saveSegmentList(); err != nil {
			closeSegments(run)
			return err
		}
	}
	l.merging.Add(1)
	return nil
}

func closeSegments(segments []*segment) (bases []int64) {
	for _, s := range segments {
		s.file.Close()
		bases = append(bases, s.base)
	}
	return bases
}

// buildMerged writes the batches of a run to a temporary file. If joinFirst is false, it copies the
// first segment as it is, which makes the result larger than that segment.
func (c *compaction) buildMerged(run []*segment, joinFirst bool) (*rewriter, error) {
	w := c.newRewriter(run[0])
	return w, w.writeFile(func() error {
		newest := int64(math.MinInt64)
		for i, s := range run {
			t, err := c.log.newestTime(s)
			if err != nil {
				return err
			}
			newest = max(newest, t)

			if err := w.copySegment(s, i > 0 || joinFirst); err != nil {
				return err
			}
		}
		// Indexing has dated the batches with a future timestamp, or none, to the present.
		w.index.cappedTime = newest
		return nil
	})
}

// copySegment copies all batches of s, and checks that none is missing from its end.
func (w *rewriter) copySegment(s *segment, joinFillers bool) error {
	next := s.base
	err := w.forEachFrame(s, func(f record.Frame) error {
		next = f.NextOffset()
		if joinFillers && isFiller(&f) {
			return w.extendFiller(f)
		}
		return w.copyFrame(f)
	})
	if err != nil {
		return err
	}
	return w.log.checkSegmentEnd(s, s.size, next, s.end)
}

// discardMerged closes a run of segments that has been merged, and removes all its files but the
// first. It does not block appends. The caller must have added to l.merging.
func (l *Log) discardMerged(run []*segment) error {
	defer l.merging.Done()
	bases := closeSegments(run)
	if err := l.removeMergedFiles(bases[1:]); err != nil {
		return l.poisonAndWrap(err)
	}
	return nil
}

func (l *Log) removeMergedFiles(bases []int64) error {
	// An index that outlived its segment could pass for that of a later one with the same base offset.
	for _, base := range bases {
		s := segment{path: segmentPath(l.dir, base)}
		if err := l.fs.Remove(s.indexPath()); err != nil && !isNotExist(err) {
			return err
		}
	}
	// After a kill, this also makes the rename of the merged file durable.
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}

	for _, base := range bases {
		if err := l.fs.Remove(segmentPath(l.dir, base)); err != nil {
			return err
		}
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	return nil
}
