package commitlog

// syncState tracks how much of a log is durable and which fsyncs are scheduled. Log.writeMu guards it. See
// "Durability" in the package comment.
type syncState struct {
	mark            *markFile
	roundsSinceMark int   // number of group commits since the sync mark was saved
	indexSavedAt    int64 // size of the active segment when its index was last saved

	background backgroundSync // state of the fsyncs that run after appends are acknowledged
}

// Sync makes all acknowledged records durable. It is needed only if Options.Sync or Options.Unsynced lets the log
// acknowledge appends before their fsync.
func (l *Log) Sync() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.Usable(); err != nil {
		return err
	}
	if l.opt.Sync == SyncInterval && l.unsyncedRecords() == 0 {
		return nil
	}
	if err := l.syncActive(false); err != nil {
		return l.poisonAndWrap(err)
	}
	return nil
}

// syncRound applies the sync policy to appends that were just written: it fsyncs now, schedules an fsync, or does
// nothing.
func (l *Log) syncRound(group *commitGroup, flushed bool) error {
	switch {
	case l.opt.Sync == SyncOS:
	case l.opt.Sync == SyncInterval:
		l.scheduleSync(l.opt.SyncEvery)
	case !flushed && l.canDeferSync(group.frames):
		l.scheduleSync(l.opt.Unsynced().Age)
	default:
		return l.syncActive(flushed)
	}
	return nil
}

// syncActive fsyncs the active segment and advances the sync mark. If flushed is true, a flush shared by several logs
// has already made the segment durable, so it skips the fsync and may leave the mark for later (see markInterval).
// l.writeMu must be held.
func (l *Log) syncActive(flushed bool) error {
	s := l.active
	// The kernel reports a failure only once, so after a failed background fsync the one below would
	// succeed although records are missing from the disk.
	if err := l.sync.background.wait(); err != nil {
		return err
	}
	if !flushed {
		if err := s.file.Sync(); err != nil {
			return err
		}
	}
	l.stats.syncs.Add(1)
	l.markAllSynced()
	durable := false
	if s.size-l.sync.indexSavedAt >= l.opt.CheckpointBytes {
		l.saveIndex(s, s.index)
		l.sync.indexSavedAt, durable = s.size, true
	}
	l.sync.roundsSinceMark++
	if flushed && !durable && l.sync.roundsSinceMark < markInterval && !l.needsDurableMark() {
		return nil
	}
	if err := l.writeMark(false, durable); err != nil {
		return err
	}
	return l.fsyncMarkIfNeeded()
}

// markInterval is the number of shared flushes (journal or syncfs) between writes of a log's sync mark. Writing
// the mark every time would double the number of dirty files.
//
// A lagging mark loses no data, because recovery keeps the valid batches after it. However, if the disk loses those
// batches, recovery cannot detect the loss.
const markInterval = 16

// writeMark saves the end of the active segment as the sync mark. The caller must have fsynced the
// segment. If the mark were ahead of the disk, recovery would take an ordinary crash for
// corruption. clean tells the next Open that no append follows, and durable fsyncs the mark too.
func (l *Log) writeMark(clean, durable bool) error {
	s := l.active
	l.sync.roundsSinceMark = 0
	mark := syncMark{segment: s.base, position: s.size, next: s.end, clean: clean, unsyncedTail: l.allowsUnsyncedTail()}
	return l.sync.mark.write(mark, durable)
}
