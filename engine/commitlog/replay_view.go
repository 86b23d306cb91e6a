package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"logbook/engine/internal/disk"
	"logbook/engine/vfs"
)

// replayView shows logs as they will be once their broker's journal has been replayed, without changing any file.
type replayView struct {
	fs       vfs.FS
	overlay  *vfs.Aside
	journals map[string]replayResult // by journal directory
}

// replayResult is the outcome of replaying one journal.
type replayResult struct {
	fs  vfs.FS // shows the journal's logs with all their writes
	err error
}

func newReplayView(fsys vfs.FS) *replayView {
	return &replayView{fs: orOS(fsys), overlay: vfs.NewAside(fsys), journals: map[string]replayResult{}}
}

// replayJournalOf replays the journal that locking the log in dir would replay, if any. It
// returns the file system from which to read that log.
func (v *replayView) replayJournalOf(dir string) (vfs.FS, error) {
	l := &Log{dir: dir, fs: copyOnChange{v.overlay}}
	guard, err := l.readGuardPath()
	if err == nil && guard != "" {
		_, err = vfs.ReadFile(v.fs, filepath.Join(dir, guard), maxGuardPath)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err != nil || guard == "" {
		// A broker replays its journal even if a partition's lock file no longer leads to it, and would then overwrite
		// the repaired segments.
		if data := filepath.Join(dir, "..", "..", ".."); disk.HasJournal(v.fs, data) {
			return nil, fmt.Errorf("commitlog: cannot repair %s: a lock file is missing or corrupt, and the journal in %s has not been replayed; "+
				"start and stop the broker, then repair again", dir, data)
		}
		return v.overlay, nil
	}
	journal := l.journalDir(guard)
	if _, done := v.journals[journal]; !done {
		v.journals[journal] = v.replay(l, guard)
	}
	return v.journals[journal].fs, v.journals[journal].err
}

// replay replays the journal of l's broker in the overlay. If the journal changes meanwhile, that
// broker is running. What was read of the journal may then be torn or stale, but the segments
// already have every write.
func (v *replayView) replay(l *Log, guard string) replayResult {
	dir := l.journalDir(guard)
	before, errBefore := disk.JournalChecksum(v.fs, dir)
	err := l.replayJournal(guard)
	after, errAfter := disk.JournalChecksum(v.fs, dir)

	if errBefore == nil && errAfter == nil && after != before {
		return replayResult{fs: v.fs}
	}
	return replayResult{fs: v.overlay, err: err}
}

// copyOnChange is an overlay that copies a file only when a write changes its bytes. Replaying the
// journal of a running broker changes none, and a copy would hide that broker's later appends.
type copyOnChange struct{ *vfs.Aside }

// Open implements vfs.FS.
func (c copyOnChange) Open(name string) (vfs.File, error) {
	f, err := c.OpenRead(name)
	if err != nil {
		return nil, err
	}
	return &copyOnChangeFile{File: f, overlay: c.Aside, name: name}, nil
}

type copyOnChangeFile struct {
	vfs.File // read-only until copied is set
	overlay  *vfs.Aside
	name     string
	copied   bool
}

// WriteAt implements vfs.File.
func (f *copyOnChangeFile) WriteAt(b []byte, at int64) (int, error) {
	if f.copied {
		return f.File.WriteAt(b, at)
	}

	present := make([]byte, len(b))
	n, _ := f.ReadAt(present, at) // bytes that cannot be read count as changed
	if bytes.Equal(present[:n], b) {
		return n, nil
	}

	writable, err := f.overlay.Open(f.name)
	if err != nil {
		return 0, err
	}
	f.Close()
	f.File = writable
	f.copied = true
	return f.File.WriteAt(b, at)
}

// Sync implements vfs.File. It does nothing, because all changes stay in memory.
func (f *copyOnChangeFile) Sync() error { return nil }
