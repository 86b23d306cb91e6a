package commitlog_test

import (
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/vfs"
)

// Logs opened with Options.Guard share one lock file. Opening such a log later without that option still needs the
// shared lock, and fails while the lock is held.
func TestGuardLocksItsLogs(t *testing.T) {
	disk := vfs.NewMem()
	guard, err := commitlog.Open("data/all", commitlog.Options{FS: disk})
	require.NoError(t, err)
	under := commitlog.Options{FS: disk, Guard: "data/all/lock"}
	for _, dir := range []string{"data/logs/a", "data/logs/b"} {
		l, err := commitlog.Open(dir, under)
		require.NoError(t, err)
		_, err = l.Append(record.Record{Value: []byte("x")})
		require.NoError(t, err)
		defer l.Close()
		var locked *commitlog.LockedError
		_, err = commitlog.Open(dir, commitlog.Options{FS: disk})
		require.ErrorAs(t, err, &locked)
		assert.Equal(t, dir, locked.Dir)
	}
	disk = disk.Kill()
	alone, err := commitlog.Open("data/logs/a", commitlog.Options{FS: disk})
	require.NoError(t, err)
	_, err = commitlog.Open("data/all", commitlog.Options{FS: disk})
	var locked *commitlog.LockedError
	require.ErrorAs(t, err, &locked)
	require.NoError(t, alone.Close())
	again, err := commitlog.Open("data/all", commitlog.Options{FS: disk})
	require.NoError(t, err)
	require.NoError(t, again.Close())
	_ = guard.Close()
}

// A log can rely on a guard, a lock file shared with other logs. If the guard file is missing, the log uses its own
// lock file instead.
func TestALogWithoutItsGuard(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, disk.MkdirAll("data/all"))
	l, err := commitlog.Open("data/a", commitlog.Options{FS: disk, Guard: "data/all/lock"})
	require.NoError(t, err)
	require.NoError(t, l.Close())
	l, err = commitlog.Open("data/a", commitlog.Options{FS: disk})
	require.NoError(t, err)
	defer l.Close()
	_, err = commitlog.Open("data/a", commitlog.Options{FS: disk})
	var locked *commitlog.LockedError
	require.ErrorAs(t, err, &locked)
}

func TestSecondOwnerIsRefused(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, commitlog.Options{})
	_, err := commitlog.Open(dir, commitlog.Options{})
	var le *commitlog.LockedError
	require.ErrorAs(t, err, &le)
	assert.Equal(t, dir, le.Dir)
	assert.ErrorContains(t, err, `do not delete the file "lock"`)
	require.NoError(t, l.Close())
	open(t, dir, commitlog.Options{})
}

// unreadableDirFS fails every ReadDir.
type unreadableDirFS struct {
	vfs.FS
	err error
}

func (u unreadableDirFS) ReadDir(string) ([]string, error) { return nil, u.err }

// An I/O error on the directory is not reported as a NotALogError.
func TestADirectoryThatCannotBeRead(t *testing.T) {
	for _, cause := range []error{syscall.EMFILE, syscall.EACCES, syscall.EIO} {
		_, err := commitlog.Open("log", commitlog.Options{FS: unreadableDirFS{vfs.NewMem(), cause}})
		require.ErrorIs(t, err, cause)
		_, not := errors.AsType[*commitlog.NotALogError](err)
		assert.False(t, not, "%v", err)
	}
}

// failOpenFS fails every attempt to open the named file.
type failOpenFS struct {
	vfs.FS
	name string
	err  error
}

func (r failOpenFS) Open(name string) (vfs.File, error) {
	if filepath.Base(name) == r.name {
		return nil, &fs.PathError{Op: "open", Path: name, Err: r.err}
	}
	return r.FS.Open(name)
}

func (r failOpenFS) OpenRead(name string) (vfs.File, error) {
	if filepath.Base(name) == r.name {
		return nil, &fs.PathError{Op: "open", Path: name, Err: r.err}
	}
	return r.FS.OpenRead(name)
}

// Open does not report EMFILE, EACCES or EIO as corruption, and succeeds once the error has cleared.
func TestAccessErrorIsNotCorruption(t *testing.T) {
	names, err := killedLog(t).ReadDir("log")
	require.NoError(t, err)
	require.Contains(t, names, "mark")
	for _, name := range names {
		for _, cause := range []error{syscall.EMFILE, syscall.EACCES, syscall.EIO} {
			m := killedLog(t)
			l, err := commitlog.Open("log", commitlog.Options{FS: failOpenFS{m, name, cause}, SegmentBytes: 250, Now: tickingClock()})
			if err != nil {
				require.ErrorIs(t, err, cause, name)
				_, corrupt := errors.AsType[*commitlog.CorruptionError](err)
				require.False(t, corrupt, "%s: %v", name, err)
			} else {
				require.NoError(t, l.Close())
			}
			l = open(t, "log", commitlog.Options{FS: m, SegmentBytes: 250})
			requireValues(t, l, 0, 12)
		}
	}
}

// A missing log.meta is reported as corruption, so that the replica can be restored from its leader.
func TestALogWithoutItsMetaFile(t *testing.T) {
	m := killedLog(t)
	require.NoError(t, m.Remove("log/log.meta"))
	_, err := commitlog.Open("log", commitlog.Options{FS: m})
	corruption, is := errors.AsType[*commitlog.CorruptionError](err)
	require.True(t, is, "%v", err)
	assert.Equal(t, "log/log.meta", filepath.ToSlash(corruption.File))
}
