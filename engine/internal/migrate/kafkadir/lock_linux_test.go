package kafkadir

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// The process that holds a directory's lock sees the directory as in use, and checking does not release the lock.
func TestLockHeldByThisProcess(t *testing.T) {
	dir, symlink := t.TempDir(), filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(dir, symlink))
	probe, err := os.Create(filepath.Join(dir, ".lock"))
	require.NoError(t, err)
	defer probe.Close()
	isLocked := func() bool {
		const getOFDLock = 36 // F_OFD_GETLK: unlike F_GETLK, it also reports this process's locks
		query := syscall.Flock_t{Type: syscall.F_WRLCK}
		require.NoError(t, syscall.FcntlFlock(probe.Fd(), getOFDLock, &query))
		return query.Type != syscall.F_UNLCK
	}

	lock, err := lockAsKafka(probe.Name())
	require.NoError(t, err)
	for _, path := range []string{dir, symlink} {
		assert.True(t, InUse(path))
		assert.True(t, isLocked(), "InUse released the lock")
		_, err := lockAsKafka(filepath.Join(path, ".lock"))
		assert.ErrorIs(t, err, vfs.ErrLocked)
		assert.True(t, isLocked())
	}
	require.NoError(t, lock.Close())
	assert.False(t, isLocked())
	assert.False(t, InUse(dir))
}
