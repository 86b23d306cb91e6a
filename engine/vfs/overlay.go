package vfs

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"logbook/engine/internal/storage/disk"
)

// Overlay is a copy-on-write overlay: it reads from an underlying file system and keeps all changes in memory. It never
// writes to or locks the underlying files.
//
// Large files are not copied. Only their changed pages are kept in memory.
type Overlay struct {
	lower FS
	upper *Mem

	mu     sync.Mutex
	hidden map[string]bool         // files of the underlying file system that were removed or replaced in the overlay
	large  map[string]*fileChanges // large files that have been opened for writing, by their current name
}

// NewOverlay returns a copy-on-write overlay that reads from the given file system and keeps all changes in memory.
func NewOverlay(below FS) *Overlay {
	return &Overlay{lower: orOS(below), upper: NewMem(), hidden: map[string]bool{}, large: map[string]*fileChanges{}}
}

var _ FS = (*Overlay)(nil)

func (a *Overlay) isHidden(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.hidden[filepath.Clean(name)]
}

// hide removes a file of the underlying file system from the overlay. It returns the file's changes if it is large.
func (a *Overlay) hide(name string) *fileChanges {
	a.mu.Lock()
	defer a.mu.Unlock()
	name = filepath.Clean(name)
	changes := a.large[name]
	a.hidden[name] = true
	delete(a.large, name)
	return changes
}

// changesOf returns the changes to a large file, or nil if the name has not been opened as one.
func (a *Overlay) changesOf(name string) *fileChanges {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.large[filepath.Clean(name)]
}

// trackChanges makes name refer to a large file. It returns the changes that are in effect, which may be those of a
// concurrent call.
func (a *Overlay) trackChanges(name string, changes *fileChanges) *fileChanges {
	a.mu.Lock()
	defer a.mu.Unlock()
	name = filepath.Clean(name)
	a.large[name] = cmp.Or(a.large[name], changes)
	return a.large[name]
}

// Create implements FS.
func (a *Overlay) Create(name string) (File, error) {
	if f, err := a.OpenRead(name); err == nil {
		f.Close()
		return nil, pathError("create", name, fs.ErrExist)
	}
	if err := a.upper.MkdirAll(filepath.Dir(name)); err != nil {
		return nil, err
	}
	return a.upper.Create(name)
}

// Open implements FS.
func (a *Overlay) Open(name string) (File, error) {
	if changes := a.changesOf(name); changes != nil {
		return changes.open(a.lower)
	}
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
		return &overlayFile{lower: f, openedSize: size, fileChanges: a.trackChanges(name, &fileChanges{source: name})}, nil
	}
	a.upper.mu.Lock()
	a.upper.BlockSize = disk.SectorSize(f) // the copy has the torn writes of the original
	a.upper.mu.Unlock()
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
func (a *Overlay) OpenRead(name string) (File, error) {
	if changes := a.changesOf(name); changes != nil {
		return changes.open(a.lower)
	}
	f, err := a.upper.OpenRead(name)
	if err == nil || a.isHidden(name) {
		return f, err
	}
	return a.lower.OpenRead(name)
}

// MkdirAll implements FS.
func (a *Overlay) MkdirAll(dir string) error { return a.upper.MkdirAll(dir) }

// ReadDir implements FS.
func (a *Overlay) ReadDir(dir string) ([]string, error) {
	names, err := a.lower.ReadDir(dir)
	added, merr := a.upper.ReadDir(dir)
	if err != nil && merr != nil {
		return nil, err
	}
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return a.isHidden(filepath.Join(dir, n)) })
	names = append(names, added...)
	a.mu.Lock()
	defer a.mu.Unlock()
	for name := range a.large {
		if a.hidden[name] && filepath.Dir(name) == filepath.Clean(dir) { // the target of a rename
			names = append(names, filepath.Base(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Rename implements FS. A directory of the underlying file system cannot be renamed.
func (a *Overlay) Rename(from, to string) error {
	if f, err := a.Open(from); err == nil { // brings the file into the overlay
		f.Close()
		if err := a.upper.MkdirAll(filepath.Dir(to)); err != nil {
			return err
		}
	}
	if a.changesOf(from) == nil {
		if err := a.upper.Rename(from, to); err != nil {
			return err
		}
		a.hide(to)
		return nil
	}
	if err := a.upper.Remove(to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	changes := a.hide(from)
	a.hide(to)
	a.trackChanges(to, changes)
	return nil
}

// Remove implements FS.
func (a *Overlay) Remove(name string) error {
	if a.changesOf(name) != nil {
		a.hide(name)
		return nil
	}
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
func (a *Overlay) SyncDir(string) error { return nil }

// Lock implements FS. It is a no-op, because the underlying files are never modified.
func (a *Overlay) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
