package commitlog

import (
	"fmt"
	"slices"

	"logbook/engine/record"
)

// finishMerges completes the merges that a crash interrupted, except for saving the checkpoint. It
// updates c, and returns the base offsets of the files that remain.
func (l *Log) finishMerges(c *checkpoint, bases []int64) ([]int64, error) {
	listed := len(c.Segments)
	kept, replaced, err := l.resolveMerges(c, bases)
	if err != nil || len(replaced) == 0 && len(c.Segments) == listed {
		return kept, err
	}

	if err := l.removeReplaced(c, replaced); err != nil {
		return nil, fmt.Errorf("commitlog: removing the segments that a merge has replaced: %w", err)
	}
	l.recovery.Leftovers += len(replaced)
	l.unlistedWork = blockBytes
	l.opt.Logger.Info("completed an interrupted merge of segments", "dir", l.dir)
	return kept, nil
}

// removeReplaced removes the files that resolveMerges has found. c is its result.
func (l *Log) removeReplaced(c *checkpoint, replaced []int64) error {
	if c.Compacted && len(replaced) > 0 {
		// After a kill, the rename of the merged file may not be durable yet.
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
		if err := writeMetaFile(l.fs, l.path(checkpointName), *c); err != nil {
			return err
		}
	}
	return l.removeMergedFiles(replaced)
}

// resolveMerges makes c list the segments that committed merges have made, and divides the base
// offsets of the segment files into those to keep and those that the merges have replaced. It changes
// no file, and leaves it to the caller to report a missing or corrupt segment.
func (l *Log) resolveMerges(c *checkpoint, bases []int64) (kept, replaced []int64, err error) {
	var resolved []closedSegment
	for rest := c.Segments; len(rest) > 0; {
		s := rest[0]
		i, _ := slices.BinarySearch(bases, s.Base+1)
		kept, bases = append(kept, bases[:i]...), bases[i:]

		merged, n, err := l.readMerged(rest, bases)
		if err != nil && !isMissingOrCorrupt(err) {
			return nil, nil, err
		}
		if n > 0 {
			s = merged
			i, _ = slices.BinarySearch(bases, s.End)
			replaced, bases = append(replaced, bases[:i]...), bases[i:]
		}
		resolved, rest = append(resolved, s), rest[max(n, 1):]
	}
	c.Segments = resolved
	return append(kept, bases...), replaced, nil
}

// readMerged checks whether the file of listed[0] is the intact result of an unfinished merge. If
// so, it returns the file's entry for the checkpoint, and how many listed segments that replaces.
// later has the base offsets of the files after it.
func (l *Log) readMerged(listed []closedSegment, later []int64) (closedSegment, int, error) {
	m := listed[0]
	s := &segment{base: m.Base, path: segmentPath(l.dir, m.Base)}
	file, size, err := openSized(l.fs, s.path)
	if err != nil {
		return m, 0, err
	}
	defer file.Close()

	resized := size != m.Bytes && (m.Compacted == nil || size != *m.Compacted)
	overlapped := len(later) > 0 && later[0] < m.End
	if !resized && !overlapped {
		return m, 0, nil
	}

	s.file = file
	at, next, err := l.walkFrames(s, 0, size, s.base, func(f record.Frame) error {
		m.Transactional = m.Transactional || f.Attributes.Transactional()
		return nil
	})
	if err != nil {
		return m, 0, err
	}

	last := slices.IndexFunc(listed, func(s closedSegment) bool { return s.End >= next })
	if last < 0 || resized != (last > 0) {
		return m, 0, nil
	}
	m.End, m.Bytes, m.Compacted = listed[last].End, size, nil
	if err := l.checkSegmentEnd(s, at, next, m.End); err != nil {
		return m, 0, err
	}

	// A merge removes its last segment last, and ends where that does. This tells it from a stray
	// file, and in a log with offset gaps from a longer file that holds only part of a segment.
	n, _ := slices.BinarySearch(later, m.End)
	if l.compacted.Load() && n < last {
		return m, 0, nil
	}
	if n > 0 {
		end, err := l.readEndOffset(later[n-1])
		if !isNotExist(err) && (err != nil || end != next) {
			return m, 0, err
		}
	}
	return m, last + 1, nil
}

// readEndOffset returns the offset after the last frame of a segment's file.
func (l *Log) readEndOffset(base int64) (int64, error) {
	s := &segment{base: base, path: segmentPath(l.dir, base)}
	file, size, err := openSized(l.fs, s.path)
	if err != nil {
		return 0, err
	}
	defer file.Close()

	s.file = file
	_, next, err := l.walkFrames(s, 0, size, base, func(record.Frame) error { return nil })
	return next, err
}
