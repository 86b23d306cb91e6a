package vfs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// Aside is a copy-on-write overlay: it reads from an underlying file system and keeps all changes in memory. It never
// writes to or locks the underlying files.
//
// Large files are not copied. They can be shortened in the overlay and overwritten with identical bytes; any other
// write fails with EROFS.
type Aside struct {
	lower FS
	upper *Mem

	mu     sync.Mutex
	hidden map[string]bool // files of the underlying file system that were removed or replaced in the overlay
}

// NewAside returns a copy-on-write overlay that reads from the given file system and keeps all changes in memory.
func NewAside(below FS) *Aside {
	return &Aside{lower: orOS(below), upper: NewMem(), hidden: map[string]bool{}}
}

var _ FS = (*Aside)(nil)

func (a *Aside) isHidden(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.hidden[filepath.Clean(name)]
}

func (a *Aside) hide(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hidden[filepath.Clean(name)] = true
}

// Create implements FS.
func (a *Aside) Create(name string) (File, error) {
	if !a.isHidden(name) {
		if f, err := a.lower.OpenRead(name); err == nil {
			f.Close()
			return nil, pathError("create", name, fs.ErrExist)
		}
	}
	if err := a.upper.MkdirAll(filepath.Dir(name)); err != nil {
		return nil, err
	}
	return a.upper.Create(name)
}

// Open implements FS.
func (a *Aside) Open(name string) (File, error) {
	f, err := a.upper.Open(name)
	if err == nil || a.isHidden(name) {
		return f, err
	}
	if f, err = a.lower.OpenRead(name); err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if size > maxCopyBytes {
		return &overlayFile{File: f, size: size}, nil
	}
	data, err := ReadFile(a.lower, name, maxCopyBytes)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	a.hide(name)
	if f, err = a.Create(name); err == nil {
		_, err = f.WriteAt(data, 0)
	}
	return f, err
}

// maxCopyBytes is the size of the largest file that Open copies into memory. It is kept small so that opening
// thousands of log segments uses little memory.
const maxCopyBytes = 16 << 10

// OpenRead implements FS.
func (a *Aside) OpenRead(name string) (File, error) {
	f, err := a.upper.OpenRead(name)
	if err == nil || a.isHidden(name) {
		return f, err
	}
	return a.lower.OpenRead(name)
}

// MkdirAll implements FS.
func (a *Aside) MkdirAll(dir string) error { return a.upper.MkdirAll(dir) }

// ReadDir implements FS.
func (a *Aside) ReadDir(dir string) ([]string, error) {
	names, err := a.lower.ReadDir(dir)
	added, merr := a.upper.ReadDir(dir)
	if err != nil && merr != nil {
		return nil, err
	}
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return a.isHidden(filepath.Join(dir, n)) })
	names = append(names, added...)
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Rename implements FS. Only files in the overlay's memory can be renamed.
func (a *Aside) Rename(from, to string) error {
	if err := a.upper.Rename(from, to); err != nil {
		return err
	}
	a.hide(to)
	return nil
}

// Remove implements FS.
func (a *Aside) Remove(name string) error {
	err := a.upper.Remove(name)
	if err == nil || a.isHidden(name) {
		return err
	}
	f, err := a.lower.OpenRead(name)
	if err != nil {
		return err
	}
	a.hide(name)
	return f.Close()
}

// SyncDir implements FS.
func (a *Aside) SyncDir(string) error { return nil }

// Lock implements FS. It is a no-op, because the underlying files are never modified.
func (a *Aside) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// overlayFile wraps a file of the underlying file system that is too large to copy into memory.
type overlayFile struct {
	File
	size int64 // size as seen through the overlay
}

func (f *overlayFile) Size() (int64, error) { return f.size, nil }

func (f *overlayFile) NextData(from int64) (int64, error) {
	at, err := f.File.NextData(from)
	return min(at, max(from, f.size)), err
}

func (f *overlayFile) ReadAt(p []byte, at int64) (int, error) {
	if at >= f.size {
		return 0, io.EOF
	}
	if left := f.size - at; int64(len(p)) > left {
		n, err := f.File.ReadAt(p[:left], at)
		if err == nil {
			err = io.EOF
		}
		return n, err
	}
	return f.File.ReadAt(p, at)
}

func (f *overlayFile) WriteAt(p []byte, at int64) (int, error) {
	same := make([]byte, len(p))
	if _, err := f.ReadAt(same, at); err != nil && err != io.EOF {
		return 0, err
	}
	if !bytes.Equal(same, p) {
		return 0, syscall.EROFS
	}
	return len(p), nil
}

func (f *overlayFile) Truncate(size int64) error {
	if size > f.size {
		return syscall.EROFS
	}
	f.size = size
	return nil
}

func (f *overlayFile) Sync() error { return nil }
