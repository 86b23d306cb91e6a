package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// recoverTail finds the end of the log in the active segment. After a clean shutdown, it uses the index and the
// position saved at shutdown. After a crash, or if the index is incomplete, it scans the unindexed batches. A torn
// write after the sync mark is truncated; any other invalid batch is reported as corruption.
func (l *Log) recoverTail(t tailInfo, m syncMark) error {
	s := l.active
	x, err := l.loadIndex(s, s.allocated)
	if err != nil || t.durable < x.covered {
		x, t.staleIndex = l.newIndex(s.base), true
	}
	if m.clean && m.segment == s.base && m.position == s.allocated && x.covered == m.position {
		// A compacted log has offset gaps, and a truncation can leave the log end offset inside one. The batches do not show
		// that, so use the end offset saved at shutdown.
		if l.compacted.Load() {
			x.next = max(x.next, m.next)
		}
		if x.next != m.next {
			return l.wrapScanError(s.path, m.position, m.next,
				&sequenceError{fmt.Sprintf("the log was fsynced up to offset %d, but the index ends at offset %d", m.next, x.next)})
		}
		s.index, s.size, s.end = x, x.covered, x.next
		l.recovery.Clean = true
		// For record formats without checksums, crash recovery normally discards everything after the last fsync. This log
		// acknowledges appends before fsync, so save a flag now that tells recovery to keep them.
		if l.allowsUnsyncedTail() && !m.unsyncedTail {
			return l.writeMark(true, true)
		}
		return nil
	}
	from := x.covered
	limit, err := l.tailLimit(s, t, m)
	if err != nil {
		return err
	}
	end, tornErr := l.extendIndex(s, x, limit)
	l.recovery.ScannedBytes = end - from
	// A compacted log has offset gaps, and a truncation can leave the log end offset inside one. The batches do not show
	// that, so use the saved end offset.
	if end == t.durable && l.compacted.Load() {
		x.next = max(x.next, t.next)
	}
	if tornErr != nil && !isCorruption(tornErr) {
		return tornErr // an I/O error, not a torn write
	}
	if err := l.checkDurable(s, x, t, end, tornErr); err != nil {
		return err
	}
	if err := l.repairTail(s, x, t, end, tornErr); err != nil {
		if isCorruption(err) {
			return err
		}
		// The disk is not writable, perhaps because it is full. Open the log anyway, so that it can be read, but reject
		// writes.
		s.index, s.size, s.end = x, t.durable, t.next
		l.recordDiskFull(err)
		l.poison(err)
	}
	return nil
}

// repairTail truncates any torn tail and makes the rest durable.
func (l *Log) repairTail(s *segment, x *index, t tailInfo, end int64, tornErr error) error {
	if tornErr == nil && end < s.allocated {
		tornErr = &CorruptionError{File: s.path, Position: end, Offset: x.next, Remedy: remedyRepair(l.dir),
			Reason: "frames beyond the sync mark cannot be verified without checksums"}
	}
	if tornErr != nil {
		if err := l.discardTornTail(s, x, end, tornErr); err != nil {
			return err
		}
	}
	s.index, s.size, s.end = x, end, x.next
	return l.persistRecovery(s, t)
}

// rewriteAndSync rewrites a segment in place, starting at startPos, and fsyncs it. An fsync alone is not enough: after
// a failed fsync, Linux marks the pages clean although they never reached the disk.
func rewriteAndSync(s *segment, startPos int64) error {
	buf := make([]byte, min(scanWindow, max(s.size-startPos, 0)))
	for at := startPos; at < s.size; {
		n, err := s.file.ReadAt(buf[:min(int64(len(buf)), s.size-at)], at)
		if n == 0 {
			return err
		}
		if _, err := s.file.WriteAt(buf[:n], at); err != nil {
			return err
		}
		at += int64(n)
	}
	if s.allocated == s.size {
		// Cut off any torn write. Truncate even if there is none, so that the fsync below also persists the file size.
		if err := s.file.Truncate(s.size); err != nil {
			return err
		}
	}
	return s.file.Sync()
}

func (l *Log) removeIndex(s *segment) error {
	err := l.fs.Remove(s.indexPath())
	if isNotExist(err) {
		return nil
	}
	if err == nil {
		err = l.fs.SyncDir(l.dir)
	}
	if err != nil {
		return fmt.Errorf("commitlog: removing a stale index: %w", err)
	}
	return nil
}

func isCorruption(err error) bool { return fault.Is[*CorruptionError](err) }

// checkDurable verifies that recovery found all fsynced data: the valid batches must reach the sync mark,
// and that position must be a batch boundary.
//
// Invalid bytes before the mark are no torn write. Truncating them would silently drop acknowledged
// records, and give their offsets to new ones.
func (l *Log) checkDurable(s *segment, x *index, t tailInfo, end int64, tornErr error) error {
	if end < t.durable {
		if tornErr != nil {
			return tornErr
		}
		return &CorruptionError{File: s.path, Position: end, Offset: x.next, Remedy: remedyRepair(l.dir),
			Reason: fmt.Sprintf("the file ends at byte %d, but %d bytes (up to offset %d) were fsynced", end, t.durable, t.next)}
	}
	var sc scanner
	sc.reset(s.file, l.format, x.findPosition(t.durable), end)
	offset := int64(-1)
	for sc.pos < t.durable {
		f, err := sc.next()
		if err != nil {
			return l.wrapScanError(s.path, sc.pos, t.next, err)
		}
		offset = f.NextOffset()
	}
	inGap := l.compacted.Load() && offset < t.next
	if sc.pos != t.durable || offset >= 0 && offset != t.next && !inGap {
		return &CorruptionError{File: s.path, Position: t.durable, Offset: t.next, Remedy: remedyRepair(l.dir),
			Reason: fmt.Sprintf("the sync mark (byte %d, offset %d) is not at a frame boundary", t.durable, t.next)}
	}
	return nil
}

// discardTornTail discards a partial write that a crash left after the last valid batch. Trailing zeros are
// preallocated space and are ignored. It returns a *CorruptionError if the bytes do not look like a partial write, or
// if the recovery policy (Strict) forbids truncation. The tail is first saved to a backup file.
func (l *Log) discardTornTail(s *segment, x *index, end int64, cause error) error {
	last, err := lastNonZero(s.file, end, s.allocated)
	if err != nil {
		return l.wrapScanError(s.path, end, x.next, err)
	}
	if last == end {
		return nil
	}
	if l.opt.Recovery == Strict {
		ce, _ := errors.AsType[*CorruptionError](cause)
		return &CorruptionError{File: s.path, Position: end, Offset: x.next, Remedy: remedyTail,
			Reason: fmt.Sprintf("torn tail of %d bytes after the last complete frame: %s", last-end, ce.Reason), Err: ce.Err}
	}
	tail := &invalidTail{}
	if l.format == record.V2 {
		if tail, err = readInvalidTail(s.file, end, last, s.allocated, x.next); err != nil {
			return err
		}
	}
	if f, err := record.V2.Parse(tail.data); err == nil && l.checkFrame(&f, x.next) == nil {
		s.allocated = end // the log is read-only, and its owner has appended since the scan
		return nil
	}
	if tail.isCorrupt(l.epochAt(x.next)) {
		return &CorruptionError{File: s.path, Position: end, Offset: x.next, Remedy: remedyRepair(l.dir), Err: cause,
			Reason: "not a torn write: no missing sector or missing end explains the damage"}
	}
	// Strip the repair advice from the error before logging it, because the log opens without an operator.
	if ce, ok := errors.AsType[*CorruptionError](cause); ok {
		cause = cmp.Or(ce.Err, errors.New(ce.Reason))
	}
	r := &l.recovery
	details := []any{"file", s.path, "at", end, "bytes", last - end,
		"intact batches in it", len(tail.intact), "next offset", x.next, "cause", cause}
	if len(tail.intact) > 0 || tail.unsearched {
		if r.CutBackup, err = l.writeBackup(x.next, tail.data, backupSuffix); err != nil {
			return fmt.Errorf("commitlog: saving a torn tail that holds intact batches: %w", err)
		}
		l.opt.Logger.Error("truncated a torn tail that holds intact batches; "+
			"if the disk corrupted it, they may have been acknowledged",
			append(details, "kept in", r.CutBackup)...)
	} else {
		details = append(details, l.keepTornTail(x.next, tail.data)...)
		l.opt.Logger.Warn("truncated a torn tail left by an incomplete write", details...)
	}
	r.CutFile, r.CutAt, r.CutBytes, r.CutBatches = s.path, end, last-end, len(tail.intact)
	s.allocated = end // persistRecovery truncates the file to this size
	return nil
}

// keepTornTail saves a tail in which no batch is intact, and returns attributes for the log message.
// A failure does not stop the recovery, which may be what frees a full disk.
func (l *Log) keepTornTail(from int64, data []byte) []any {
	if len(data) == 0 {
		return nil // the record format has no checksums
	}

	file, err := l.writeBackup(from, data, tornSuffix)
	if err != nil {
		return []any{"cannot keep a copy", err}
	}
	l.torn.all = append(l.torn.all, findTornCopies([]string{filepath.Base(file)})...)
	return []any{"kept in", file}
}

// persistRecovery makes the recovered log durable before readers see it. After a kill or an I/O error, frames and
// directory entries may exist only in the page cache, and a power failure could still lose them.
func (l *Log) persistRecovery(s *segment, t tailInfo) error {
	if t.staleIndex {
		// Durably remove the stale index now. Once the segment grows past the size recorded in the index, the index would
		// look valid again.
		if err := l.removeIndex(s); err != nil {
			return err
		}
	}
	for _, open := range l.segments[t.unlisted:] {
		from := int64(0)
		if open.base == t.markSegment {
			from = t.markPosition
		}
		if err := rewriteAndSync(open, from); err != nil {
			return fmt.Errorf("commitlog: fsyncing the recovered log: %w", err)
		}
	}
	if err := l.syncDirs(); err != nil {
		return fmt.Errorf("commitlog: fsyncing the recovered log's directory: %w", err)
	}
	if t.staleCheckpoint {
		if err := l.writeCheckpoint(nil); err != nil {
			return fmt.Errorf("commitlog: saving the checkpoint: %w", err)
		}
	}
	if err := l.writeMark(false, true); err != nil {
		return fmt.Errorf("commitlog: saving the log's sync mark: %w", err)
	}
	return nil
}
