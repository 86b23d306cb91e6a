package disk

import (
	"errors"
	"slices"
)

// journalFile wraps an open file and tracks its unsynced writes, so that they can be copied to the shared write-ahead
// journal.
type journalFile struct {
	File
	journal *Journal
	tracked *trackedFile
}

// revokeIfJournaled must be called before writing or truncating the file at byte position pos. If the write-ahead
// journal holds data from pos onward, crash recovery would restore that old data. To prevent this, it fsyncs the file
// and invalidates the file's journal entries.
func (f *journalFile) revokeIfJournaled(pos int64) error {
	t := f.tracked
	t.mu.Lock()
	journaled := pos < t.journaledEnd
	t.mu.Unlock()
	if !journaled {
		return nil
	}
	return f.journal.revokeFiles([]*trackedFile{t})
}

// WriteAt implements File.
func (f *journalFile) WriteAt(b []byte, at int64) (int, error) {
	if err := f.revokeIfJournaled(at); err != nil {
		return 0, err
	}
	n, err := f.File.WriteAt(b, at)
	t := f.tracked
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writes++
	if n > 0 {
		t.markDirty(b[:n], at)
	}
	return n, err
}

// maxBufferedBytes limits the in-memory copy of a file's dirty range. A larger range is read back from the file at
// flush time.
const maxBufferedBytes = 4 << 10

// markDirty adds a write to the dirty range. t.mu must be held.
func (t *trackedFile) markDirty(b []byte, at int64) {
	if t.from == t.to {
		t.from, t.to, t.data = at, at, t.data[:0]
	}
	if whole := int64(len(t.data)) == t.to-t.from; whole && at == t.to && len(t.data)+len(b) <= maxBufferedBytes {
		t.data = append(t.data, b...)
	} else {
		t.data = t.data[:0]
	}
	t.from, t.to = min(t.from, at), max(t.to, at+int64(len(b)))
}

// markClean empties the dirty range. t.mu must be held.
func (t *trackedFile) markClean() {
	t.from = t.to
	if cap(t.data) > maxBufferedBytes/8 { // free large buffers, since there may be thousands of files
		t.data = nil
	}
}

// errTooLarge means that the unsynced writes do not fit in one record of the write-ahead journal. The caller then
// syncs the data files directly.
var errTooLarge = errors.New("the write is too large for the write-ahead journal")

// unlinkCheckInterval is how often, counted in flushes, to check whether an open file has been deleted.
const unlinkCheckInterval = 16

// appendDirtyRange appends the file's unsynced bytes, if any, to a record for the write-ahead journal. It returns the
// extended record and the file position where those bytes end. It fails with errTooLarge if the record would exceed
// maxBytes.
func (f *journalFile) appendDirtyRange(record []byte, maxBytes int) (_ []byte, to int64, err error) {
	t := f.tracked
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.syncErr != nil {
		return record, 0, t.syncErr
	}
	n := t.to - t.from
	if n == 0 {
		return record, 0, nil
	}
	t.flushes++
	switch stateOf(f.File, t.flushes%unlinkCheckInterval == 1) {
	case Removed:
		// The file was deleted. ErrUnsupported makes the caller sync the file directly, which then reports the deletion.
		return record, 0, errors.ErrUnsupported
	case Durable:
		t.markClean()
		t.needsCheckpoint = false
		return record, 0, nil
	}
	if n > int64(maxBytes-len(record)) {
		return record, 0, errTooLarge
	}
	e := entry{name: f.journal.relativePath(t.name), at: t.from}
	if int64(len(t.data)) == n {
		return appendEntry(record, e, t.data), t.to, nil
	}
	record, err = appendFileEntry(record, e, f.File, int(n))
	return record, t.to, err
}

// Truncate implements File.
func (f *journalFile) Truncate(size int64) error {
	if err := f.revokeIfJournaled(size); err != nil {
		return err
	}
	if err := f.File.Truncate(size); err != nil {
		return err
	}
	t := f.tracked
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writes++
	if t.to > size {
		// Clip the range of unsynced bytes to the new file size, and discard the cached copy of them. The next flush reads
		// them from the file instead.
		t.from, t.to, t.data = min(t.from, size), size, nil
	}
	return nil
}

// Sync implements File.
func (f *journalFile) Sync() error {
	writes, err := f.tracked.status()
	if err == nil {
		err = f.journal.batcher.syncFile(f.File)
	}
	if err != nil {
		f.tracked.markFailed(err)
		return err
	}
	f.tracked.markSynced(writes)
	return nil
}

// Close implements File.
func (f *journalFile) Close() error {
	f.journal.mu.Lock()
	f.tracked.mu.Lock()
	f.tracked.handles = slices.DeleteFunc(f.tracked.handles, func(o *journalFile) bool { return o == f })
	f.journal.untrackIfIdle(f.tracked)
	f.tracked.mu.Unlock()
	f.journal.mu.Unlock()
	return f.File.Close()
}

// FreeSpace returns that of the underlying file.
func (f *journalFile) FreeSpace() int64 { return FreeSpace(f.File) }

// SectorSize returns that of the underlying file.
func (f *journalFile) SectorSize() int { return SectorSize(f.File) }

// View implements Viewer.
func (f *journalFile) View(from, to int64, fn func([]byte)) bool {
	return View(f.File, from, to, fn)
}

// Section returns a byte range of the underlying file for sendfile.
func (f *journalFile) Section(at, size int64) *Section { return OpenSection(f.File, at, size) }
