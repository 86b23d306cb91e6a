package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"logbook/engine/internal/storage/disk"
)

var errExist = fs.ErrExist

// OS is the operating system's file system. Functions in this package use it when passed a nil FS.
var OS FS = osFS{}

func orOS(fsys FS) FS {
	if fsys == nil {
		return OS
	}
	return fsys
}

type osFS struct {
	base string // the directory that relative names start from; "" is the working directory
}

// Anchored implements disk.Anchorer.
func (o osFS) Anchored() FS {
	if o.base != "" {
		return o
	}

	wd, err := syscall.Getwd() // unlike os.Getwd, it has no symbolic link that could change
	if err == nil {
		_, err = os.Stat(wd)
	}
	if err != nil {
		return o // only relative names reach this directory
	}
	return osFS{base: wd}
}

func (o osFS) path(name string) string {
	if o.base == "" || name == "" || filepath.IsAbs(name) {
		return name
	}
	return o.base + string(filepath.Separator) + name // Join would misread "link/.."
}

// Files and directories are accessible only to their owner, because records may be sensitive.
const (
	fileMode = 0o600
	dirMode  = 0o700
)

func (o osFS) Create(name string) (File, error) {
	return openOS(o.path(name), os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (o osFS) Open(name string) (File, error) { return openOS(o.path(name), os.O_RDWR) }

func (o osFS) OpenRead(name string) (File, error) { return openOS(o.path(name), os.O_RDONLY) }

func openOS(name string, flag int) (File, error) {
	f, err := os.OpenFile(name, flag, fileMode)
	if err != nil {
		return nil, err
	}
	return osFile{f, new(sharedMapping)}, nil
}

// durableDirs is the set of directories whose entries this process has fsynced.
var durableDirs sync.Map

// MkdirAll creates a directory and fsyncs each parent, so that the directory survives a crash. Existing directories
// get the same fsyncs once per process, in case the process that created them was killed before its fsync.
func (o osFS) MkdirAll(dir string) error { return o.MkdirAllWith(dir, o.SyncDir) }

// MkdirAllWith is like MkdirAll but calls syncDir to sync each parent.
func (o osFS) MkdirAllWith(dir string, syncDir func(string) error) error {
	dir = filepath.Clean(dir)
	parent := filepath.Dir(dir)
	if parent == dir {
		return nil
	}
	info, err := os.Stat(o.path(dir))
	if err == nil && !info.IsDir() {
		return &fs.PathError{Op: "mkdir", Path: dir, Err: fs.ErrExist}
	}
	exists := err == nil
	if _, known := durableDirs.Load(o.path(dir)); exists && known {
		return nil
	}
	if err := o.MkdirAllWith(parent, syncDir); err != nil {
		return err
	}
	if !exists {
		if err := os.Mkdir(o.path(dir), dirMode); err != nil && !os.IsExist(err) {
			return err
		}
	}
	// Fsync the parent to make the directory's entry durable. If the directory already existed, its parent may be out of
	// this process's reach, such as the read-only root volume of macOS.
	if err := syncDir(parent); err != nil && (!exists || !disk.IsReadOnly(err)) {
		return err
	}
	durableDirs.Store(o.path(dir), true)
	return nil
}

func (o osFS) ReadDir(dir string) ([]string, error) {
	f, err := os.Open(o.path(dir))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

func (o osFS) Rename(from, to string) error { return os.Rename(o.path(from), o.path(to)) }

func (o osFS) Remove(name string) error { return os.Remove(o.path(name)) }

// SyncDir fsyncs a directory. It ignores EINVAL from file systems that do not support this, such as SquashFS and some
// network and FUSE file systems.
func (o osFS) SyncDir(dir string) error {
	f, err := os.Open(o.path(dir))
	if err != nil {
		return err
	}
	if err = f.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

func (o osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(o.path(name), os.O_RDWR, fileMode)
	if err != nil {
		return nil, err
	}
	lock, err := lockFile(f)
	if err != nil {
		f.Close()
	}
	return lock, err
}

type osFile struct {
	*os.File
	shared *sharedMapping
}

func (f osFile) Close() error {
	f.shared.close()
	return f.File.Close()
}

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f osFile) FreeSpace() int64 {
	_, free := disk.Space(filepath.Dir(f.Name()))
	return free
}

func (f osFile) NextData(from int64) (int64, error) { return nextData(f, from) }

// Section returns a byte range of the file for sendfile.
func (f osFile) Section(at, size int64) *Section { return disk.NewSection(f.File, at, size) }

// State reports whether the file has been unlinked; see disk.FileState.
func (f osFile) State(checkUnlinked bool) disk.FileState {
	if checkUnlinked && isUnlinked(f.File) {
		return disk.Removed
	}
	return disk.Written
}

// Sync fsyncs the file. It fails if the file has been unlinked, because the data would vanish when the process exits.
func (f osFile) Sync() error {
	if err := syncData(f.File); err != nil {
		return err
	}
	if isUnlinked(f.File) {
		return &fs.PathError{Op: "sync", Path: f.Name(), Err: ErrRemoved}
	}
	return nil
}
