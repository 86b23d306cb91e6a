package disk

import (
	"errors"
	"io"
	"io/fs"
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

// failStopFlusher returns errors.ErrUnsupported after its first I/O error, so that callers fsync each file. syncfs
// reports a writeback error only once and does not name the file, so a later success could hide lost writes. It is not
// safe for concurrent use.
type failStopFlusher struct {
	Flusher
	failed bool
}

// Flush implements Flusher.
func (f *failStopFlusher) Flush(files []File) error {
	if f.failed {
		return errors.ErrUnsupported
	}
	err := f.Flusher.Flush(files)
	f.failed = err != nil && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, fs.ErrInvalid)
	return err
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
