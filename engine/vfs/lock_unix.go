//go:build unix

package vfs

import (
	"io"
	"os"
	"syscall"
)

// lockFile takes an exclusive flock. The lock belongs to the open file description, so it also excludes a second open
// in this process, and the kernel releases it when the process dies.
func lockFile(f *os.File) (io.Closer, error) {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	for err == syscall.EINTR { // retry, because flock can be interrupted on network file systems
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	if err == syscall.EWOULDBLOCK {
		return nil, &os.PathError{Op: "lock", Path: f.Name(), Err: ErrLocked}
	}
	if err != nil {
		return nil, &os.PathError{Op: "lock", Path: f.Name(), Err: err}
	}
	return lockedFile{f}, nil
}

type lockedFile struct{ *os.File }

// Close unlocks the file first, because a child process that is just being started shares the open file description,
// and would keep the lock until it calls exec.
func (f lockedFile) Close() error {
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // if this fails, closing releases the lock
	return f.File.Close()
}
