package commitlog

import (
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
	journals map[string]error // the result of replaying each journal directory in the overlay
}

func newReplayView(fsys vfs.FS) *replayView {
	return &replayView{fs: orOS(fsys), overlay: vfs.NewAside(fsys), journals: map[string]error{}}
}

// replayJournalOf replays the journal that locking the log in dir would replay, if any.
func (v *replayView) replayJournalOf(dir string) error {
	l := &Log{dir: dir, fs: v.overlay}
	guard, err := l.readGuardPath()
	if err == nil && guard != "" {
		_, err = vfs.ReadFile(v.fs, filepath.Join(dir, guard), maxGuardPath)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err != nil || guard == "" {
		// A broker replays its journal even if a partition's lock file no longer leads to it, and would then overwrite
		// the repaired segments.
		if data := filepath.Join(dir, "..", "..", ".."); disk.HasJournal(v.fs, data) {
			return fmt.Errorf("commitlog: cannot repair %s: a lock file is missing or corrupt, and the journal in %s has not been replayed; "+
				"start and stop the broker, then repair again", dir, data)
		}
		return nil
	}
	journal := l.journalDir(guard)
	if _, done := v.journals[journal]; !done {
		v.journals[journal] = l.replayJournal(guard)
	}
	return v.journals[journal]
}
