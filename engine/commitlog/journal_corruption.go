package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strconv"
	"strings"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// This file handles corruption in the write-ahead journal that a broker's partitions share (vfs.Journal).
//
// A corrupt entry may hold the only copy of a partition's latest acknowledged records. Without them, the partition's
// log would look intact, just shorter. To expose the loss, the code here records that the log was fsynced up to the
// end of the lost records. Open then finds less data than was fsynced, and reports corruption.

// JournalDamaged returns a callback that handles corrupt entries in the broker's write-ahead journal. Set it as
// vfs.JournalOptions.Damaged; it must run before any partition log is opened.
//
// The callback marks each partition log that lost records, so that opening that log returns a *CorruptionError. If the
// journal is truncated, the callback cannot tell which logs are affected, and returns an error.
func JournalDamaged(fsys vfs.FS, logger *slog.Logger) func(*vfs.JournalDamageError) error {
	fsys = orOS(fsys)
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return func(corruption *vfs.JournalDamageError) error {
		if corruption.Cut {
			return corruption
		}
		logger.Error("the journal is corrupt; keeping the file for inspection",
			"file", corruption.File, "at", corruption.Position,
			"corrected records", corruption.Mended, "suspect appends", len(corruption.Doubtful))
		for _, d := range corruption.Doubtful {
			lost, err := recoverSuspectWrite(fsys, d)
			if errors.Is(err, fs.ErrNotExist) {
				// The entry names a segment file that does not exist, so the name itself must be corrupt.
				return corruption
			}
			if err != nil {
				return fmt.Errorf("commitlog: the write-ahead journal is corrupt, "+
					"and checking segment %s for lost writes failed: %w", d.File, err)
			}
			if lost {
				logger.Error("acknowledged appends are lost: they are missing from the segment and corrupt in the journal",
					"file", d.File, "at", d.At, "bytes", len(d.Data))
			}
		}
		return nil
	}
}

// recoverSuspectWrite tries to restore the batches of a corrupt journal entry to their segment:
//
//   - Valid batches that the segment already contains are skipped.
//   - Valid batches that start at the segment's end offset are appended.
//   - Anything else is reported as lost.
//
// The segment's end is found by a scan, because the byte position in the entry may be corrupt too.
func recoverSuspectWrite(fsys vfs.FS, d vfs.DoubtfulBytes) (lost bool, err error) {
	f, err := fsys.Open(d.File)
	if err != nil {
		return false, err
	}
	defer f.Close()
	base, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(d.File), logSuffix), 10, 64)
	if err != nil {
		return false, fs.ErrNotExist // the file name is corrupt: a segment is always named after its base offset
	}
	dir := filepath.Dir(d.File)
	l := &Log{dir: dir, fs: fsys, format: record.V2}
	var m logMeta
	// Leave two cases to Open, which detects the problem itself: an unreadable log.meta file, and lost records in a log
	// with a legacy record format (before V2).
	if err := readMetaFile(fsys, l.path(metaName), &m); err != nil || m.Format != record.V2.Version() {
		return false, nil
	}
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	var present scanner
	present.reset(f, record.V2, 0, size)
	next, end := base, int64(0)
	for frame, err := present.next(); err == nil && frame.BaseOffset >= next; frame, err = present.next() {
		next, end = frame.NextOffset(), present.pos
	}
	frames, err := record.ParseAll(record.V2, d.Data)
	if err == nil && len(frames) > 0 && frames[len(frames)-1].NextOffset() <= next {
		return false, nil
	}
	if err == nil && len(frames) > 0 && frames[0].BaseOffset == next {
		if _, err := f.WriteAt(d.Data, end); err != nil {
			return false, err
		}
		return false, f.Sync()
	}
	return true, l.raiseMark(base, end+int64(len(d.Data)), endOfLostBatches(d.Data, next))
}

// endOfLostBatches returns the offset after the corrupt batches in data, which should start at offset next. It trusts a
// header only if its offsets and its record count agree, so the result is a lower bound.
func endOfLostBatches(data []byte, next int64) int64 {
	frames, _ := record.DescribeAll(record.V2, data) // returns the frames before the first malformed one
	end := next
	for _, f := range frames {
		if f.BaseOffset != end || f.NextOffset() != end+int64(f.Count) {
			break
		}
		end = f.NextOffset()
	}
	return max(end, next+1)
}

// raiseMark durably advances the sync mark to a byte position in the segment with the given base offset. next is a
// lower bound on the record offset at that position. The log must not be open.
func (l *Log) raiseMark(base, position, next int64) error {
	m, _, err := readMark(l.fs, l.path(markName))
	if err != nil {
		return nil // ignore the read error, because Open reports it later
	}
	if m.segment > base || m.segment == base && m.position >= position {
		return nil
	}
	f, err := l.fs.Open(l.path(markName))
	if err != nil {
		return err
	}
	w := &markFile{file: f, last: m}
	raised := syncMark{segment: base, position: position, next: max(next, base, m.next), unsyncedTail: m.unsyncedTail}
	return errors.Join(w.write(raised, true), f.Close())
}
