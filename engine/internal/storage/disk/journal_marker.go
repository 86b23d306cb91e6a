package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

// The marker file makes the loss of the journal detectable. It reads markerInUse from before the first journaled flush
// returns until the journal is no longer needed. A marker in that state without both journal files means that they were
// deleted.
const (
	markerName  = "journal-state"
	markerInUse = "in use\n"
)

// writeMarker durably marks the journal in dir as in use.
func writeMarker(fsys FS, dir string) error {
	if err := removeMarker(fsys, dir); err != nil {
		return err
	}
	f, err := fsys.Create(filepath.Join(dir, markerName))
	if err != nil {
		return err
	}
	if _, err = f.WriteAt([]byte(markerInUse), 0); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// removeMarker removes the marker, if there is one. It does not fsync the directory.
func removeMarker(fsys FS, dir string) error {
	if err := fsys.Remove(filepath.Join(dir, markerName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// clearMarker durably removes the marker, after which the journal files may be removed.
func clearMarker(fsys FS, dir string) error {
	if err := removeMarker(fsys, dir); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// CheckJournalPresent returns an error if the marker says that the journal in dir is in use, but one of its files is
// missing. The journal may be open in another process.
func CheckJournalPresent(fsys FS, dir string) error {
	marker := filepath.Join(dir, markerName)
	if inUse, err := isMarkedInUse(fsys, marker); !inUse {
		return err
	}

	for part := range 2 {
		name := journalName(dir, part)
		if !errors.Is(probe(fsys, name), fs.ErrNotExist) {
			continue
		}
		// A journal that is being closed removes the marker first, and then its files.
		if inUse, err := isMarkedInUse(fsys, marker); !inUse {
			return err
		}
		return fmt.Errorf("journal %s is missing after an unclean shutdown, so acknowledged writes may be lost; "+
			"put it back if it was moved; otherwise, %smove %s and any remaining journal file away",
			name, journalLossAdvice, marker)
	}
	return nil
}

func isMarkedInUse(fsys FS, marker string) (bool, error) {
	state, err := ReadFile(fsys, marker, 1<<10)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("reading the state of the write-ahead journal: %w", err)
	}
	return string(state) == markerInUse, nil
}

// HasJournal reports whether dir holds a journal file.
func HasJournal(fsys FS, dir string) bool {
	return probe(fsys, journalName(dir, 0)) == nil || probe(fsys, journalName(dir, 1)) == nil
}

// probe returns the error from opening a file for reading.
func probe(fsys FS, name string) error {
	f, err := fsys.OpenRead(name)
	if err != nil {
		return err
	}
	return f.Close()
}
