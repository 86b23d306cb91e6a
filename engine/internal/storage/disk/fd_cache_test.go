package disk_test

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

// countingFS counts the open files of the underlying file system.
type countingFS struct {
	vfs.FS
	mu   sync.Mutex
	open int
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open++
	return countedFile{f, c}, nil
}

func (c *countingFS) Create(name string) (vfs.File, error) { return c.count(c.FS.Create(name)) }
func (c *countingFS) Open(name string) (vfs.File, error)   { return c.count(c.FS.Open(name)) }

func (f countedFile) Close() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.fs.open--
	return f.File.Close()
}

// A cache of ten descriptors serves a hundred files. No data is lost while the files are concurrently written, synced,
// renamed and removed.
func TestManyFilesThroughFewDescriptors(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	below := &countingFS{FS: vfs.OS}
	fsys := vfs.NewFew(below, 10)
	require.NoError(t, fsys.MkdirAll(dir))
	files := make([]vfs.File, 100)
	for i := range files {
		f, err := fsys.Create(filepath.Join(dir, fmt.Sprint(i)))
		require.NoError(t, err)
		files[i] = f
	}
	var all sync.WaitGroup
	for i, f := range files {
		all.Go(func() {
			b := make([]byte, 8)
			for round := range 50 {
				want := fmt.Sprintf("%03d %04d", i, round)
				_, err := f.WriteAt([]byte(want), 0)
				assert.NoError(t, err)
				// Skip the fsync for files that the test has removed, because it would fail.
				if removed := i%3 == 1 && round > 20; !removed {
					assert.NoError(t, f.Sync())
				}
				_, err = f.ReadAt(b, 0)
				assert.NoError(t, err)
				assert.Equal(t, want, string(b))
				switch name := filepath.Join(dir, fmt.Sprint(i)); {
				case round == 20 && i%3 == 0:
					assert.NoError(t, fsys.Rename(name, name+"-moved"))
				case round == 20 && i%3 == 1:
					assert.NoError(t, fsys.Remove(name))
				}
			}
		})
	}
	all.Wait()
	require.NoError(t, fsys.Rename(dir, dir+"-moved"))
	for i, f := range files {
		b := make([]byte, 8)
		_, err := f.ReadAt(b, 0)
		require.NoError(t, err)
		assert.Equal(t, fmt.Sprintf("%03d 0049", i), string(b))
	}
	one, err := fsys.Create(filepath.Join(dir+"-moved", "one"))
	require.NoError(t, err)
	require.NoError(t, one.Close())
	assert.LessOrEqual(t, below.open, 33+10, "the 33 unlinked files stay pinned")
	for _, f := range files {
		require.NoError(t, f.Close())
	}
	assert.Zero(t, below.open)
}

// changeHookFS calls hook just before a file that it created is written or truncated.
type changeHookFS struct {
	*vfs.Mem
	hook func()
}

type changeHookFile struct {
	vfs.File
	hook func()
}

func (h changeHookFS) Create(name string) (vfs.File, error) {
	f, err := h.Mem.Create(name)
	return changeHookFile{f, h.hook}, err
}

func (f changeHookFile) WriteAt(b []byte, at int64) (int, error) {
	f.hook()
	return f.File.WriteAt(b, at)
}

func (f changeHookFile) Truncate(size int64) error {
	f.hook()
	return f.File.Truncate(size)
}

// A write that races with an fsync must leave the file marked dirty. Otherwise the descriptor cache would evict the
// file without an fsync, and a power failure could lose the write.
func TestChangeDuringSyncStaysDirty(t *testing.T) {
	for name, change := range map[string]func(vfs.File) error{
		"write":    func(f vfs.File) error { _, err := f.WriteAt([]byte("data"), 0); return err },
		"truncate": func(f vfs.File) error { return f.Truncate(4) },
	} {
		disk := vfs.NewMem()
		disk.Flushes = true
		require.NoError(t, disk.MkdirAll("d"))
		var f vfs.File
		cache := vfs.NewFew(changeHookFS{disk, func() { require.NoError(t, f.Sync()) }}, 1)
		flusher, err := vfs.OpenFlusher(cache, "d")
		require.NoError(t, err)
		f, err = cache.Create("d/f")
		require.NoError(t, err)
		require.NoError(t, change(f))
		// Force the cache to evict f: it allows only one descriptor, and SyncDir needs that for the directory.
		require.NoError(t, cache.SyncDir("d"))
		require.NoError(t, flusher.Flush([]vfs.File{f}))
		data, err := vfs.ReadFile(disk.LosePower(), "d/f", 10)
		require.NoError(t, err)
		assert.Len(t, data, 4, name)
	}
}
