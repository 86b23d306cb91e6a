package commitlog

import "fmt"

// The log start offset is the first offset that can be read. Retention advances it by whole segments. It can also fall
// in the middle of a segment or batch, after a DeleteRecords request or when a follower adopts its leader's log start
// offset. Only Log.Reset can decrease it.

// StartOffset returns the log start offset.
func (l *Log) StartOffset() int64 { return l.view.Load().start }

// FirstOffset returns the base offset of the batch that contains the log start offset. Replication starts there,
// because it copies whole batches.
func (l *Log) FirstOffset() int64 { return l.view.Load().first }

// updateFirstOffset finds the base offset of the batch that contains the log start offset and stores it in l.first. It
// reads from disk only if the log start offset is inside a segment.
func (l *Log) updateFirstOffset() {
	l.first = l.start
	if s := l.segments[l.findSegment(l.start)]; s.base == l.start || l.start >= l.active.end {
		return
	}
	// Read the batch that contains the log start offset, to get its base offset. Keep l.first at the log start offset in
	// two cases:
	//   - The read fails. A later fetch will report the error.
	//   - The batch is an empty placeholder for compacted records. Replication can start at any offset within it.
	r := Reader{log: l, next: l.start}
	if f, err := r.nextFrame(); err == nil && !isFiller(f) {
		l.first = min(l.start, f.BaseOffset)
	}
}

// AdvanceLogStart raises the log start offset and deletes the segments entirely below it. It ignores an offset below
// the current start.
//
// Errors: *OffsetOutOfRangeError if offset is beyond the log end, ErrClosed, *PoisonedError.
func (l *Log) AdvanceLogStart(offset int64) error {
	defer l.ExpireTornCopies(Retention{})

	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.Usable(); err != nil {
		return err
	}
	if offset > l.active.end {
		return &OffsetOutOfRangeError{Offset: offset, Start: l.start, End: l.active.end}
	}
	if offset <= l.start {
		return nil
	}
	// Fsync before moving the log start offset into unsynced records. Otherwise a power failure could leave the start
	// offset beyond the log end, which would hide the records appended next.
	if offset > l.active.base && (l.opt.Sync != SyncAlways || l.opt.Unsynced != nil) {
		if err := l.syncActive(false); err != nil {
			return l.poisonAndWrap(err)
		}
	}
	return l.advanceStart(offset)
}

// clampStartOffset lowers the log start offset to the recovered log end offset if it is higher. That can happen after a
// power failure, because earlier releases saved the start offset without first fsyncing the log.
func (l *Log) clampStartOffset() error {
	if l.start <= l.active.end {
		return nil
	}
	l.opt.Logger.Warn("log start offset is beyond the recovered log end offset; lowering it to the log end offset",
		"dir", l.dir, "log start offset", l.start, "log end offset", l.active.end)
	l.start = l.active.end
	if l.Usable() != nil {
		return nil // the log is not writable, so correct the offset in memory only; the next Open corrects it again
	}
	err := l.writeCheckpoint(nil)
	if err != nil {
		err = fmt.Errorf("commitlog: saving the log start offset: %w", err)
	}
	return err
}

// advanceStart moves the log start offset and deletes the segments below it. The checkpoint is written first, so Open
// can finish the deletion after a crash. l.writeMu must be held. It is released while the files are deleted, which
// takes tens of milliseconds per segment, so that appends can continue.
func (l *Log) advanceStart(start int64) error {
	n := 0
	for n < len(l.segments)-1 && l.segments[n].end <= start {
		n++
	}
	dropped := l.segments[:n]
	// The disk may be full. Free some space for the checkpoint file by first deleting the indexes of the dropped
	// segments.
	for _, s := range dropped {
		_ = l.fs.Remove(s.indexPath())
	}
	old, oldStart := l.segments, l.start
	l.segments, l.start = l.segments[n:], start
	if err := l.writeCheckpoint(nil); err != nil {
		l.segments, l.start = old, oldStart
		return l.poisonAndWrap(err)
	}
	l.first = start
	l.transactions.pruneBelow(start)
	l.publishView()
	l.updateFirstOffset()
	if l.first != start {
		l.publishView()
	}
	if len(dropped) == 0 {
		return nil
	}
	l.deleting.Add(1)
	l.writeMu.Unlock()
	defer l.writeMu.Lock()
	defer l.deleting.Done()
	for _, s := range dropped {
		s.file.Close()
		if err := removeSegment(l.fs, s.path); err != nil {
			return l.poisonAndWrap(err)
		}
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.poisonAndWrap(err)
	}
	return nil
}
