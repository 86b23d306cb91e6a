package vfs_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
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
	aside := vfs.NewOverlay(vfs.OS)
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

// After random writes, truncations and renames, a file in the overlay equals one that was changed directly.
func TestOverlayMatchesDirectChanges(t *testing.T) {
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 1))
		lower := vfs.NewMem()
		require.NoError(t, lower.MkdirAll("d"))
		require.NoError(t, vfs.WriteNew(lower, "d/0", bytes.Repeat([]byte("original"), 1000<<(seed%3))))
		direct, overlay, ops := lower.Kill(), vfs.NewOverlay(lower), lower.Ops()
		name := "d/0"
		for step := range 40 {
			kind, at, data := rng.IntN(6), rng.Int64N(40_000), bytes.Repeat([]byte{byte(step)}, 1+rng.IntN(9000))
			renamed := fmt.Sprint("d/", rng.IntN(3))
			for _, fsys := range []vfs.FS{direct, overlay} {
				f, err := fsys.Open(name)
				require.NoError(t, err)
				switch {
				case kind == 0:
					err = f.Truncate(at)
				case kind == 1 && renamed != name:
					err = fsys.Rename(name, renamed)
				default:
					_, err = f.WriteAt(data, at)
				}
				require.NoError(t, err)
				require.NoError(t, f.Close())
			}
			if kind == 1 {
				name = renamed
			}
			names, err := overlay.ReadDir("d")
			require.NoError(t, err)
			require.Equal(t, []string{name[2:]}, names)
			want, err := vfs.ReadFile(direct, name, 1<<20)
			require.NoError(t, err)
			got, err := vfs.ReadFile(overlay, name, 1<<20)
			require.NoError(t, err)
			require.True(t, bytes.Equal(want, got), "seed %d, step %d", seed, step)

			f, err := overlay.OpenRead(name)
			require.NoError(t, err)
			from := rng.Int64N(int64(len(want)) + 1)
			next, err := f.NextData(from)
			require.NoError(t, err)
			require.Empty(t, bytes.Trim(want[from:next], "\x00"), "NextData skips only zeros")
			require.NoError(t, f.Close())
		}
		assert.Equal(t, ops, lower.Ops())
	}
}
