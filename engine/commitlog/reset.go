package commitlog

import (
	"errors"
	"fmt"
)

// Reset deletes all records and leader epochs and sets the log start and end offsets to offset. A follower uses it
// after falling behind the leader's log start offset. Reset is crash-safe, and blocks appends while it runs.
//
// Errors: *OffsetOutOfRangeError (negative offset), ErrClosed, *PoisonedError. After an I/O error, the log rejects
// writes until it is reopened.
func (l *Log) Reset(offset int64) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.deleting.Wait()
	l.merging.Wait()
	if err := l.Usable(); err != nil {
		return err
	}
	if offset < 0 {
		return &OffsetOutOfRangeError{Offset: offset, Start: l.start, End: l.active.end}
	}
	if offset > maxOffset {
		return fmt.Errorf("commitlog: cannot reset the log in %s to offset %d: the maximum offset is %d",
			l.dir, offset, int64(maxOffset))
	}
	if err := l.reset(offset); err != nil {
		return l.poisonAndWrap(err)
	}
	return nil
}

func (l *Log) reset(to int64) error {
	if err := l.sync.background.wait(); err != nil {
		return err
	}
	c := checkpoint{Version: 1, Start: to, First: to, Reset: &to, Epochs: []EpochStart{}}
	if err := writeMetaFile(l.fs, l.path(checkpointName), c); err != nil {
		return err
	}
	s, err := l.resetFiles(to)
	if err != nil {
		return err
	}
	old := l.segments
	l.segments, l.active, l.start, l.first = []*segment{s}, s, to, to
	l.sync.indexSavedAt, l.epoch = 0, 0
	l.truncations++
	l.invalidateTransactions()
	l.producers.reset(producerTable{})
	// Switch readers to the empty log first. A reader still using the old segments would mistake the cleanup below for
	// corruption.
	l.publishView()
	l.epochs.Store(&[]EpochStart{})
	l.compacted.Store(false)
	for _, o := range old {
		o.file.Close()
	}
	return l.writeCheckpoint(nil)
}

// resetFiles removes every segment and creates an empty one at baseOffset. The caller must first record the reset in
// the checkpoint file, so that recovery can run resetFiles again after a crash.
func (l *Log) resetFiles(baseOffset int64) (*segment, error) {
	bases, err := l.listSegments()
	if err != nil {
		return nil, err
	}
	// Update the recorded fsync position before deleting the segments, so that it never refers to deleted data.
	mark := syncMark{segment: baseOffset, next: baseOffset, unsyncedTail: l.allowsUnsyncedTail()}
	if err := l.sync.mark.write(mark, true); err != nil {
		return nil, err
	}
	for _, base := range bases {
		if err := removeSegment(l.fs, segmentPath(l.dir, base)); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(l.removeSnapshots(-1), l.truncateCompactionState(0)); err != nil {
		return nil, err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return nil, err
	}
	// Create the new segment last, because an old one may have had the same file name.
	return l.createSegment(baseOffset)
}

// finishReset finishes emptying the log after a crash interrupted Log.Reset.
func (l *Log) finishReset(c *checkpoint) (syncMark, error) {
	s, err := l.resetFiles(*c.Reset)
	if err != nil {
		return syncMark{}, err
	}
	if err := s.file.Close(); err != nil {
		return syncMark{}, err
	}
	c.Reset = nil
	l.opt.Logger.Warn("completed an interrupted log reset", "dir", l.dir, "log start offset", c.Start)
	return l.sync.mark.last, writeMetaFile(l.fs, l.path(checkpointName), *c)
}
