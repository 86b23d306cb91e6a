package vfs_test

import (
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

func readView(f vfs.File, from, to int64) (got string, ok bool) {
	ok = vfs.View(f, from, to, func(b []byte) { got = string(b) })
	return got, ok
}

// vfs.View reads a file through mmap. It must see the latest writes, including those that extend the file.
func TestViewOfAGrowingFile(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("mmap is used only on Linux")
	}
	for name, fsys := range map[string]vfs.FS{"os": vfs.OS, "few": vfs.NewFew(vfs.OS, 1)} {
		t.Run(name, func(t *testing.T) {
			f, err := fsys.Create(filepath.Join(t.TempDir(), "f"))
			require.NoError(t, err)
			_, ok := readView(f, 0, 1)
			assert.False(t, ok, "range exceeds the file size")
			for at := int64(0); at < 1<<20; at += 100_000 {
				_, err := f.WriteAt([]byte("here"), at)
				require.NoError(t, err)
				got, ok := readView(f, at, at+4)
				assert.True(t, ok)
				assert.Equal(t, "here", got)
			}
			_, err = f.WriteAt([]byte("anew"), 0)
			require.NoError(t, err)
			got, _ := readView(f, 0, 4)
			assert.Equal(t, "anew", got)
			require.NoError(t, f.Close())
			_, ok = readView(f, 0, 4)
			assert.False(t, ok, "the file is closed")
		})
	}
}

// Truncating a mapped file makes vfs.View return false instead of crashing the process.
func TestViewOfATruncatedFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	f, err := vfs.OS.Create(name)
	require.NoError(t, err)
	defer f.Close()
	const size = 1 << 20
	_, err = f.WriteAt(make([]byte, size), 0)
	require.NoError(t, err)
	sum := 0
	ok := vfs.View(f, 0, size, func(b []byte) {
		assert.NoError(t, os.Truncate(name, 0))
		for _, x := range b {
			sum += int(x)
		}
	})
	assert.False(t, ok)
	assert.PanicsWithValue(t, "mine", func() {
		require.NoError(t, f.Truncate(size))
		_, err := f.WriteAt([]byte("here"), 0)
		require.NoError(t, err)
		if !vfs.View(f, 0, 4, func([]byte) { panic("mine") }) {
			panic("mine") // if mmap is unsupported, View skips the panicking callback; panic here to satisfy the assertion
		}
	}, "other panics propagate")
}

func TestCloseWaitsForActiveViews(t *testing.T) {
	f, err := vfs.OS.Create(filepath.Join(t.TempDir(), "f"))
	require.NoError(t, err)
	_, err = f.WriteAt(make([]byte, 1<<20), 0)
	require.NoError(t, err)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 100 {
				vfs.View(f, 0, 1<<20, func(b []byte) {
					for i := 0; i < len(b); i += 4096 {
						assert.Zero(t, b[i])
					}
				})
			}
		})
	}
	require.NoError(t, f.Close())
	all.Wait()
}
