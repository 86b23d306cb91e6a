//go:build unix

package kafkadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"logbook/engine/vfs"
)

// heldLocks lists the lock files that this process has locked. The list is needed because fcntl does not report a
// process's own locks. Never open these files again: closing any descriptor of a file releases the process's locks on
// it.
var (
	heldLocks   = map[*os.File]fs.FileInfo{}
	heldLocksMu sync.Mutex
)

// isHeld reports whether this process has locked the file, under any path. heldLocksMu must be held.
func isHeld(name string) bool {
	info, err := os.Stat(name)
	if err != nil {
		return false
	}
	for _, held := range heldLocks {
		if os.SameFile(info, held) {
			return true
		}
	}
	return false
}

// lockAsKafka locks a file the way Kafka does, with an fcntl lock on the whole file.
func lockAsKafka(name string) (io.Closer, error) {
	heldLocksMu.Lock()
	defer heldLocksMu.Unlock()
	if isHeld(name) {
		return nil, vfs.ErrLocked
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	err = syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart})
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		err = vfs.ErrLocked
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	heldLocks[f] = info
	return fileLock{f}, nil
}

// fileLock is a locked file. Closing it releases the lock.
type fileLock struct{ f *os.File }

func (l fileLock) Close() error {
	heldLocksMu.Lock()
	defer heldLocksMu.Unlock()
	delete(heldLocks, l.f)
	return l.f.Close()
}

// InUse reports whether Kafka or a Logbook broker holds the directory's lock. It returns true if the check fails.
func InUse(dir string) bool {
	name := filepath.Join(dir, ".lock")
	heldLocksMu.Lock()
	defer heldLocksMu.Unlock()
	if isHeld(name) {
		return true
	}
	f, err := os.Open(name)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	lock := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
	return syscall.FcntlFlock(f.Fd(), syscall.F_GETLK, &lock) != nil || lock.Type != syscall.F_UNLCK
}
