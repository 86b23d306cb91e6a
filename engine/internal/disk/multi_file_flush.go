package disk

import (
	"errors"
	"io"
)

// Flusher makes many files durable in one operation, such as syncfs(2). See vfs.Flusher for the method documentation.
type Flusher = interface {
	Flush(files []File) error
	Waits() bool
	Names() bool
	io.Closer
}

// OpenFlusher returns a Flusher for the file system that contains dir, or errors.ErrUnsupported.
func OpenFlusher(fsys FS, dir string) (Flusher, error) {
	if f, ok := fsys.(interface {
		OpenFlusher(dir string) (Flusher, error)
	}); ok {
		return f.OpenFlusher(dir)
	}
	return nil, errors.ErrUnsupported
}

// FileState tells whether a file may have unsynced writes, is fully fsynced, or has been deleted.
type FileState int

const (
	Written FileState = iota // may have unsynced writes
	Durable                  // all writes are durable
	Removed                  // deleted while still open, so an fsync cannot make its data durable
)

// stateOf returns f's state. Detecting an unlinked file takes a system call, which is made only if checkUnlinked is
// set.
func stateOf(f File, checkUnlinked bool) FileState {
	if k, ok := f.(interface {
		State(checkUnlinked bool) FileState
	}); ok {
		return k.State(checkUnlinked)
	}
	return Written
}
