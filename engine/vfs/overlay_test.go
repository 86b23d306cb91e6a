package vfs_test

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// Opening and truncating large files through the overlay neither copies them into memory nor changes them on disk.
func TestOverlayDoesNotCopyLargeFiles(t *testing.T) {
	const n, size = 200, 512 << 10
	dir, log := t.TempDir(), bytes.Repeat([]byte("records "), size/8)
	for i := range n {
		require.NoError(t, vfs.WriteFileAtomic(vfs.OS, fmt.Sprintf("%s/%d.log", dir, i), log))
	}
	aside := vfs.NewAside(vfs.OS)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range n {
		f, err := aside.Open(fmt.Sprintf("%s/%d.log", dir, i))
		require.NoError(t, err)
		_, err = f.WriteAt(log[:8], 8)
		assert.NoError(t, err, "rewriting identical bytes is allowed")
		require.NoError(t, f.Truncate(100))
		shown, err := f.Size()
		require.NoError(t, err)
		assert.EqualValues(t, 100, shown)
		require.NoError(t, f.Close())
	}
	runtime.ReadMemStats(&after)
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(n*size/10), "bytes")
	data, err := vfs.ReadFile(vfs.OS, dir+"/0.log", size)
	require.NoError(t, err)
	assert.True(t, bytes.Equal(log, data))
}
