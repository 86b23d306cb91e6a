package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"logbook/engine/internal/storage/disk"
	"logbook/engine/vfs"
)

// An open log holds a file lock on its "lock" file, which costs a descriptor. A process with thousands of logs instead
// holds one shared lock, the guard (Options.Guard). Each log's lock file then contains the guard's path, and any other
// process that opens the log must lock the guard too.

// LockName is the name of the lock file in a log's directory.
const LockName = "lock"

// maxGuardPath is the maximum length in bytes of the guard's path in a lock file.
const maxGuardPath = 4096

// acquireLock takes exclusive ownership of the log. The names argument lists the files in the log's directory.
func (l *Log) acquireLock(names []string) error {
	var created vfs.File // set if this call creates the lock file
	if !slices.Contains(names, LockName) {
		f, err := l.fs.Create(l.path(LockName))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return lockError("creating the lock file", err)
		}
		if err == nil {
			created = f
			defer created.Close()
		}
	}
	if l.opt.Guard != "" {
		return l.useGuard(created)
	}
	own, err := l.lockFile(l.path(LockName))
	if err != nil {
		return err
	}
	named, err := l.readGuardPath()
	if err != nil {
		return errors.Join(err, own.Close())
	}
	if named == "" {
		l.lock = own
		return nil
	}
	guard, err := l.lockFile(filepath.Join(l.dir, named))
	if errors.Is(err, fs.ErrNotExist) {
		// The shared lock file is gone, for example because the log was moved, so the log's own lock is enough.
		l.lock = own
		return nil
	}
	if err != nil {
		return errors.Join(err, own.Close())
	}
	l.lock = lockPair{own, guard}
	return l.replayJournal(named)
}

// journalDir returns the broker's data directory, given the guard's path relative to the log.
func (l *Log) journalDir(guard string) string { return filepath.Join(l.dir, filepath.Dir(guard), "..") }

// replayJournal restores the appends that a crash left only in the journal, a write-ahead log that a broker's
// partitions share.
func (l *Log) replayJournal(guard string) error {
	if err := vfs.ReplayDamagedJournal(l.fs, l.journalDir(guard), JournalDamaged(l.fs, l.opt.Logger)); err != nil {
		return fmt.Errorf("commitlog: replaying the broker's write-ahead journal: %w", err)
	}
	return nil
}

// useGuard records in the log's lock file that the guard protects the log. The caller must already hold the guard. If
// created is non-nil, it is the log's newly created lock file.
func (l *Log) useGuard(created vfs.File) error {
	guard, err := filepath.Rel(l.dir, l.opt.Guard)
	if err != nil {
		return fmt.Errorf("commitlog: resolving the path of the shared lock file (Options.Guard): %w", err)
	}
	if created == nil {
		if named, err := l.readGuardPath(); err != nil || named == guard {
			return err
		}
	}
	own, err := l.lockFile(l.path(LockName)) // fails if another process holds this log's own lock file
	if err != nil {
		return err
	}
	return errors.Join(l.writeGuardPath(guard, created), own.Close())
}

func (l *Log) lockFile(name string) (io.Closer, error) {
	lock, err := l.fs.Lock(name)
	if errors.Is(err, vfs.ErrLocked) {
		return nil, &LockedError{Dir: l.dir, Err: err}
	}
	if err != nil {
		return nil, lockError("locking the log", err)
	}
	return lock, nil
}

func lockError(action string, err error) error {
	if disk.IsReadOnly(err) {
		return fmt.Errorf("commitlog: %s: %w (if this is a backup, copy it to a writable directory)", action, err)
	}
	return fmt.Errorf("commitlog: %s: %w", action, err)
}

// readGuardPath returns the path of the shared lock (Options.Guard) that is stored in the log's lock file, or "" if
// there is none. The path is relative to the log's directory.
func (l *Log) readGuardPath() (string, error) {
	data, err := vfs.ReadFile(l.fs, l.path(LockName), maxGuardPath)
	if err != nil {
		return "", fmt.Errorf("commitlog: reading the lock file: %w", err)
	}
	return string(data), nil
}

// writeGuardPath writes the guard's path to the log's lock file. If created is non-nil, it is that lock file, already
// open and empty.
func (l *Log) writeGuardPath(guard string, created vfs.File) error {
	f := created
	var err error
	if created == nil {
		if f, err = l.fs.Open(l.path(LockName)); err != nil {
			return fmt.Errorf("commitlog: opening the lock file: %w", err)
		}
		defer f.Close()
		err = f.Truncate(0)
	}
	if err == nil {
		_, err = f.WriteAt([]byte(guard), 0)
	}
	if err == nil {
		// The path must be durable, because crash recovery uses it to find the broker's journal.
		err = f.Sync()
	}
	if err != nil {
		return fmt.Errorf("commitlog: writing the lock file: %w", err)
	}
	return nil
}

// lockPair releases two file locks together: a log's own lock and the lock that it shares with other logs.
type lockPair [2]io.Closer

func (b lockPair) Close() error { return errors.Join(b[0].Close(), b[1].Close()) }
