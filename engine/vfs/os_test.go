package vfs_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// Sync and Flush fail on an unlinked file, whose data would be lost, but succeed on a renamed file.
func TestSyncOfARemovedFile(t *testing.T) {
	dir := t.TempDir()
	f, err := vfs.OS.Create(filepath.Join(dir, "a"))
	require.NoError(t, err)
	defer f.Close()
	write := func() {
		_, err := f.WriteAt([]byte("record"), 0)
		require.NoError(t, err)
	}
	flusher, flusherErr := vfs.OpenFlusher(vfs.OS, dir)
	if flusherErr == nil {
		defer flusher.Close()
	}
	flush := func() error {
		if flusherErr != nil { // syncfs is not available
			return f.Sync()
		}
		return flusher.Flush([]vfs.File{f})
	}
	write()
	require.NoError(t, f.Sync())
	require.NoError(t, flush())
	require.NoError(t, vfs.OS.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "b")))
	write()
	require.NoError(t, f.Sync())
	require.NoError(t, flush())
	require.NoError(t, vfs.OS.Remove(filepath.Join(dir, "b")))
	write()
	require.ErrorIs(t, f.Sync(), vfs.ErrRemoved)
	assert.Error(t, flush())
}

// SyncDir succeeds on file systems that do not support fsync of a directory.
func TestDirectoriesThatCannotBeSynced(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux's /proc")
	}
	assert.NoError(t, vfs.OS.SyncDir("/proc"))
	assert.Error(t, vfs.OS.SyncDir(filepath.Join(t.TempDir(), "missing")))
}

func TestNilFileSystemMeansOS(t *testing.T) {
	name := filepath.Join(t.TempDir(), "a")
	require.NoError(t, vfs.WriteSealed(nil, name, []byte("content")))
	got, err := vfs.ReadSealed(nil, name, 1000)
	require.NoError(t, err)
	assert.Equal(t, "content", string(got))
	require.NoError(t, vfs.ReplayJournal(nil, filepath.Dir(name)))
	few := vfs.NewFew(nil, 1)
	f, err := few.OpenRead(name)
	require.NoError(t, err)
	require.NoError(t, f.Close())
}

// An existing directory may have a parent that cannot be fsynced, such as a read-only root. A new directory may not.
func TestMkdirAllBelowReadOnlyDirectory(t *testing.T) {
	mkdirAll := vfs.OS.(interface {
		MkdirAllWith(string, func(string) error) error
	}).MkdirAllWith
	for cause, tolerated := range map[error]bool{syscall.EROFS: true, syscall.EACCES: true, syscall.EIO: false} {
		failIn := func(failing string) func(string) error {
			return func(dir string) error {
				if dir == failing {
					return &fs.PathError{Op: "sync", Path: dir, Err: cause}
				}
				return nil
			}
		}
		top := t.TempDir()
		err := mkdirAll(filepath.Join(top, "data"), failIn(filepath.Dir(top)))
		assert.Equal(t, tolerated, err == nil, "%v: %v", cause, err)
		assert.ErrorIs(t, mkdirAll(filepath.Join(top, "new"), failIn(top)), cause)
	}
}

// A child process holds a copy of every open file between fork and exec, which must not keep a closed lock held.
func TestLockIsReleasedWhileProcessesStart(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	require.NoError(t, os.WriteFile(name, nil, 0o600))
	var locking sync.WaitGroup
	t.Cleanup(locking.Wait)
	locking.Go(func() {
		for t.Context().Err() == nil {
			lock, err := vfs.OS.Lock(name)
			if !assert.NoError(t, err) || !assert.NoError(t, lock.Close()) {
				return
			}
		}
	})
	for range 20 {
		require.NoError(t, exec.Command(os.Args[0], "-test.list=^$").Run())
	}
}
