package commitlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// Truncate removes the records at and after offset and returns the new log end offset. If offset is inside a batch,
// the whole batch is removed. The removed offsets will be reused, so use Truncate only to drop a follower's divergent
// tail.
//
// Truncate is crash-safe: it records its intent in the checkpoint first, and Open completes an interrupted truncation.
// It blocks appends. A reader in the removed range gets *OffsetOutOfRangeError only while its
// position is beyond the log end; see [Reader.Next].
//
// Errors: *OffsetOutOfRangeError, ErrClosed, *PoisonedError. After an I/O error the log rejects writes.
func (l *Log) Truncate(offset int64) (int64, error) {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.merging.Wait()
	if err := l.Usable(); err != nil {
		return 0, err
	}
	if offset < l.start || offset > l.active.end {
		return 0, &OffsetOutOfRangeError{Offset: offset, Start: l.start, End: l.active.end}
	}
	if offset == l.active.end {
		return offset, nil
	}
	to, inFiller, err := l.frameBoundary(offset)
	if err != nil {
		return 0, err
	}
	if to < l.start && inFiller { // no record is left between the log start and offset
		l.deleting.Wait()
		if err := l.reset(l.start); err != nil {
			return 0, l.poisonAndWrap(err)
		}
		return l.start, nil
	}
	if to < l.start {
		return 0, fmt.Errorf("commitlog: cannot truncate to offset %d: "+
			"the batch that contains it begins at offset %d, below the log start offset %d",
			offset, to, l.start)
	}
	if err := l.truncate(to); err != nil {
		return 0, l.poisonAndWrap(err)
	}
	return to, nil
}

// Usable returns nil if the log accepts writes, and otherwise ErrClosed or a *PoisonedError.
func (l *Log) Usable() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.checkWritable()
}

// frameBoundary rounds offset down to the base offset of the batch (frame) that contains it, and reports whether
// that batch is a filler.
func (l *Log) frameBoundary(offset int64) (base int64, inFiller bool, err error) {
	r := Reader{log: l, next: offset}
	f, err := r.Next()
	if err == io.EOF {
		return l.active.end, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	// If compaction removed the record at offset, f is a later batch. Return offset itself in that case.
	return min(offset, f.BaseOffset), isFiller(&f), nil
}

func (l *Log) truncate(to int64) error {
	if err := l.sync.background.wait(); err != nil {
		return err
	}
	keep := l.findSegment(to)
	last := l.segments[keep]
	shrunk, err := l.truncatedSegment(last, to)
	if err != nil {
		return err
	}
	// Record the intent first. After a crash halfway, Open could not otherwise tell the removed
	// segments from lost ones.
	if err := l.writeCheckpoint(&to); err != nil {
		shrunk.file.Close()
		return err
	}
	// Hide the truncated records from readers before deleting them from disk. Readers notice the change and discard their
	// read-ahead buffers.
	dropped := l.segments[keep:]
	l.segments = append(l.segments[:keep:keep], shrunk)
	l.active = shrunk
	l.truncations++
	l.invalidateTransactions()
	l.producers.reset(nil)
	l.publishView()
	for _, s := range dropped {
		s.file.Close()
	}
	if err := l.truncateFiles(to); err != nil {
		return err
	}
	shrunk.allocated = shrunk.size
	l.sync.indexSavedAt = 0
	l.truncateEpochs(to)
	return l.writeCheckpoint(nil)
}

// truncatedSegment returns the in-memory state that a segment will have after truncation to the given offset. It does
// not modify the file.
func (l *Log) truncatedSegment(old *segment, to int64) (*segment, error) {
	s := &segment{base: old.base, path: old.path, index: l.newIndex(old.base)}
	var err error
	if s.file, err = l.fs.Open(s.path); err != nil {
		return nil, err
	}
	if s.size, err = l.positionOf(s, to); err == nil {
		_, err = l.extendIndex(s, s.index, s.size)
	}
	if err != nil {
		s.file.Close()
		return nil, err
	}
	s.end = to
	s.index.next = to // set the end offset explicitly, because compaction may have removed the records just before it
	return s, nil
}

// findSegment returns the index of the last segment whose base is at or below offset.
func (l *Log) findSegment(offset int64) int {
	i := len(l.segments) - 1
	for l.segments[i].base > offset {
		i--
	}
	return i
}

// truncateFiles truncates the log on disk to the given offset, which must not be inside a batch. It is safe to repeat
// after a crash.
//
// It first lowers the saved position of the last fsync, so that crash recovery does not report the removed data as
// lost.
func (l *Log) truncateFiles(to int64) error {
	bases, err := l.listSegments()
	if err != nil {
		return err
	}
	last := -1
	for i, base := range bases {
		if base <= to {
			last = i
		}
	}
	if last < 0 {
		return l.missingSegmentError(to, "an interrupted truncation needs it")
	}
	s := &segment{base: bases[last], path: segmentPath(l.dir, bases[last])}
	if s.file, err = l.fs.Open(s.path); err != nil {
		return err
	}
	defer s.file.Close()
	position, err := l.positionOf(s, to)
	if err != nil {
		return err
	}
	mark := syncMark{segment: s.base, position: position, next: to, unsyncedTail: l.allowsUnsyncedTail()}
	if err := l.sync.mark.write(mark, true); err != nil {
		return err
	}
	if err := l.removeIndex(s); err != nil {
		return err
	}
	for _, base := range slices.Backward(bases[last+1:]) {
		if err := removeSegment(l.fs, segmentPath(l.dir, base)); err != nil {
			return err
		}
	}
	if err := errors.Join(l.removeSnapshots(to), l.truncateCompactionState(to)); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	if err := s.file.Truncate(position); err != nil {
		return err
	}
	return s.file.Sync()
}

// positionOf returns the size in bytes that s would have if it were truncated to the given offset.
func (l *Log) positionOf(s *segment, to int64) (int64, error) {
	size, err := s.file.Size()
	if err != nil {
		return 0, err
	}
	var sc scanner
	sc.reset(s.file, l.format, 0, size)
	for next := s.base; next < to; {
		at := sc.pos
		f, err := sc.next()
		if err == io.EOF {
			if l.compacted.Load() {
				return at, nil
			}
			err = io.ErrUnexpectedEOF
		}
		if err == nil {
			err = l.checkFrame(f, next)
		}
		if err != nil {
			return 0, l.wrapScanError(s.path, at, next, err)
		}
		if f.BaseOffset >= to {
			return at, nil
		}
		next = f.NextOffset()
	}
	return sc.pos, nil
}

// openUnfinished opens a log whose interrupted truncation cannot be completed because the disk is not writable. The
// log rejects writes, and readers see it as truncated.
func (l *Log) openUnfinished(c *checkpoint, to int64, cause error) error {
	bases, err := l.listSegments()
	if err != nil {
		return err
	}
	for i, base := range bases {
		if base < c.First || base > to {
			continue
		}
		s, err := l.openSegment(base)
		if err != nil {
			return err
		}
		s.size, s.end = s.allocated, to
		if i+1 < len(bases) {
			s.end = min(bases[i+1], to)
		}
	}
	if len(l.segments) == 0 {
		return l.missingSegmentError(to, "an interrupted truncation needs it")
	}
	s := l.segments[len(l.segments)-1]
	s.index = l.newIndex(s.base)
	if s.size, err = l.positionOf(s, to); err != nil {
		return err
	}
	if _, err := l.extendIndex(s, s.index, s.size); err != nil {
		return err
	}
	s.end, l.active = to, s
	l.truncateEpochs(to)
	l.poison(fmt.Errorf("completing an interrupted truncation to offset %d: %w", to, cause))
	return nil
}

// finishTruncation completes a truncation that a crash interrupted, and updates the checkpoint. It returns the
// position up to which the log is now fsynced.
func (l *Log) finishTruncation(c *checkpoint) (syncMark, error) {
	to := *c.Truncate
	if err := l.truncateFiles(to); err != nil {
		return syncMark{}, err
	}
	c.Truncate = nil
	for len(c.Segments) > 0 && c.Segments[len(c.Segments)-1].Base >= l.sync.mark.last.segment {
		c.Segments = c.Segments[:len(c.Segments)-1]
	}
	l.truncateEpochs(to)
	c.Epochs = *l.epochs.Load()
	l.opt.Logger.Warn("completed an interrupted truncation", "dir", l.dir, "log end offset", to)
	return l.sync.mark.last, writeMetaFile(l.fs, l.path(checkpointName), *c)
}
