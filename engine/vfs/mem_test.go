package vfs_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

func read(t *testing.T, fsys vfs.FS, name string) string {
	t.Helper()
	b, err := vfs.ReadFile(fsys, name, 1<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return "(none)"
	}
	require.NoError(t, err)
	return string(b)
}

// crashContents returns every content that a crash could leave in the file.
func crashContents(t *testing.T, m *vfs.Mem, name string) map[string]bool {
	t.Helper()
	out := map[string]bool{}
	for c := range m.Crashes(0, nil) {
		out[read(t, c.FS, name)] = true
	}
	return out
}

func set(values ...string) map[string]bool {
	out := map[string]bool{}
	for _, v := range values {
		out[v] = true
	}
	return out
}

func create(t *testing.T, fsys vfs.FS, name, content string) vfs.File {
	t.Helper()
	f, err := fsys.Create(name)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte(content), 0)
	require.NoError(t, err)
	return f
}

// All FS implementations behave the same as long as no crash occurs.
func TestFileSystems(t *testing.T) {
	for name, fsys := range map[string]vfs.FS{
		"os": vfs.OS, "mem": vfs.NewMem(), "descriptor cache of size 1": vfs.NewFew(vfs.OS, 1), "descriptor cache": vfs.NewFew(vfs.NewMem(), 3),
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "a", "b")
			require.NoError(t, fsys.MkdirAll(dir))
			require.NoError(t, fsys.MkdirAll(dir), "twice is fine")
			at := func(n string) string { return filepath.Join(dir, n) }
			_, err := fsys.Open(at("x"))
			require.ErrorIs(t, err, fs.ErrNotExist)
			require.ErrorIs(t, fsys.Remove(at("x")), fs.ErrNotExist)
			_, err = fsys.ReadDir(at("nowhere"))
			require.ErrorIs(t, err, fs.ErrNotExist)

			f := create(t, fsys, at("x"), "hello")
			_, err = fsys.Create(at("x"))
			require.ErrorIs(t, err, fs.ErrExist)
			require.NoError(t, f.Truncate(8))
			assert.Equal(t, "hello\x00\x00\x00", read(t, fsys, at("x")))
			require.NoError(t, f.Truncate(2))
			require.NoError(t, f.Truncate(4))
			assert.Equal(t, "he\x00\x00", read(t, fsys, at("x")), "truncated bytes must not reappear")
			_, err = f.WriteAt([]byte("!"), 6)
			require.NoError(t, err)
			size, err := f.Size()
			require.NoError(t, err)
			assert.Equal(t, int64(7), size)
			require.NoError(t, f.Sync())
			at6, err := f.NextData(6)
			require.NoError(t, err)
			assert.Equal(t, int64(6), at6)
			require.NoError(t, f.Truncate(1<<20+1))
			_, err = f.WriteAt([]byte("!"), 1<<20)
			require.NoError(t, err)
			next, err := f.NextData(100 << 10)
			require.NoError(t, err)
			assert.LessOrEqual(t, next, int64(1<<20), "data must not be skipped")
			if runtime.GOOS == "linux" {
				assert.Equal(t, int64(1<<20), next, "a 1 MiB hole is skipped")
			}
			require.NoError(t, f.Truncate(1<<20))
			next, err = f.NextData(100 << 10)
			require.NoError(t, err)
			assert.LessOrEqual(t, next, int64(1<<20), "with no more data, the result is at most the file size")
			next, err = f.NextData(1 << 20)
			require.NoError(t, err)
			assert.Equal(t, int64(1<<20), next)
			require.NoError(t, f.Truncate(7))

			ro, err := fsys.OpenRead(at("x"))
			require.NoError(t, err)
			_, err = ro.WriteAt([]byte("x"), 0)
			require.Error(t, err)
			require.NoError(t, ro.Close())

			create(t, fsys, at("y"), "other")
			require.NoError(t, fsys.Rename(at("y"), at("x")))
			assert.Equal(t, "other", read(t, fsys, at("x")))
			names, err := fsys.ReadDir(dir)
			require.NoError(t, err)
			assert.Equal(t, []string{"x"}, names)
			b := make([]byte, 7)
			_, err = f.ReadAt(b, 0)
			require.NoError(t, err, "an open file outlives its name")

			lock, err := fsys.Lock(at("x"))
			require.NoError(t, err)
			_, err = fsys.Lock(at("x"))
			require.ErrorIs(t, err, vfs.ErrLocked)
			require.NoError(t, lock.Close())
			lock, err = fsys.Lock(at("x"))
			require.NoError(t, err)
			require.NoError(t, lock.Close())

			require.NoError(t, vfs.WriteFileAtomic(fsys, at("x"), []byte("atomic")))
			require.NoError(t, vfs.WriteFileAtomic(fsys, at("z"), []byte("new")))
			assert.Equal(t, "atomic", read(t, fsys, at("x")))
			names, err = fsys.ReadDir(dir)
			require.NoError(t, err)
			assert.Equal(t, []string{"x", "z"}, names, "no temporary file is left")
			_, err = vfs.ReadFile(fsys, at("x"), 3)
			require.ErrorContains(t, err, "6 bytes, which exceeds the limit of 3")
			require.NoError(t, f.Close())
			_, err = f.ReadAt(b, 0)
			require.ErrorIs(t, err, fs.ErrClosed)
		})
	}
}

func TestUnsyncedBytesMayBeLostInAnyPrefix(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("d"))
	f := create(t, m, "d/x", "")
	require.NoError(t, m.SyncDir("d"))
	_, err := f.WriteAt([]byte("abc"), 0)
	require.NoError(t, err)
	assert.Equal(t, set("", "a", "ab", "abc", "\x00\x00\x00"), crashContents(t, m, "d/x"))
	require.NoError(t, f.Sync())
	assert.Equal(t, set("abc"), crashContents(t, m, "d/x"))
	_, err = f.WriteAt([]byte("XY"), 1)
	require.NoError(t, err)
	assert.Equal(t, set("abc", "aXc", "aXY"), crashContents(t, m, "d/x"))
}

func TestUnsyncedBlocksMayReachTheDiskInAnyOrder(t *testing.T) {
	m := vfs.NewMem()
	m.BlockSize = 2
	require.NoError(t, m.MkdirAll("d"))
	f := create(t, m, "d/x", "aabb")
	require.NoError(t, f.Sync())
	require.NoError(t, m.SyncDir("d"))
	_, err := f.WriteAt([]byte("AABBCC"), 0)
	require.NoError(t, err)
	got := crashContents(t, m, "d/x")
	for _, want := range []string{
		"aabb", "AABBCC", "AABB\x00\x00", "aabbCC", "aaBBCC", "aaBB\x00\x00", "AAbbCC", "aabb\x00\x00", "Aabb", "AABBC",
	} {
		assert.True(t, got[want], "%q is possible", want)
	}
	assert.False(t, got["\x00\x00BBCC"], "a lost block keeps its old content")
}

func TestUnsyncedNamesMayBeLost(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("d"))
	f := create(t, m, "d/old", "1")
	require.NoError(t, f.Sync())
	assert.Equal(t, set("(none)", "1"), crashContents(t, m, "d/old"), "the data is synced, but the directory entry is not")
	require.NoError(t, m.SyncDir("d"))
	assert.Equal(t, set("1"), crashContents(t, m, "d/old"))
	g := create(t, m, "d/new", "2")
	require.NoError(t, g.Sync())
	require.NoError(t, m.Rename("d/new", "d/old"))
	assert.Equal(t, set("1", "2"), crashContents(t, m, "d/old"))
	require.NoError(t, m.SyncDir("d"))
	require.NoError(t, m.Remove("d/old"))
	assert.Equal(t, set("2", "(none)"), crashContents(t, m, "d/old"))
}

func TestAtomicWritesAreAtomic(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("d"))
	require.NoError(t, vfs.WriteFileAtomic(m, "d/x", []byte("old content")))
	seen := map[string]bool{}
	m.After = func(vfs.Op) {
		for c := range m.Crashes(0, nil) {
			seen[read(t, c.FS, "d/x")] = true
		}
	}
	require.NoError(t, vfs.WriteFileAtomic(m, "d/x", []byte("new")))
	assert.Equal(t, set("old content", "new"), seen)
}

func TestFailedSyncDropsDirtyData(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("d"))
	f := create(t, m, "d/x", "abc")
	require.NoError(t, m.SyncDir("d"))
	m.Before = func(op vfs.Op) error {
		if op.Kind == vfs.OpSync {
			return syscall.EIO
		}
		return nil
	}
	require.ErrorIs(t, f.Sync(), syscall.EIO)
	m.Before = nil
	assert.Equal(t, "abc", read(t, m, "d/x"), "the data is still readable")
	require.NoError(t, f.Sync(), "the next sync succeeds")
	assert.Equal(t, set(""), crashContents(t, m, "d/x"), "the data is not durable")
	assert.Equal(t, "abc", read(t, m.Kill(), "d/x"), "the page cache survives a kill")
	assert.Equal(t, set(""), crashContents(t, m.Kill(), "d/x"), "the data is not durable after a kill")
	assert.Empty(t, read(t, m.LosePower(), "d/x"), "a power failure loses the data")
}

func TestShortWrites(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("d"))
	f := create(t, m, "d/x", "")
	m.Before = func(op vfs.Op) error { return &vfs.ShortWrite{N: 2, Err: syscall.ENOSPC} }
	n, err := f.WriteAt([]byte("abc"), 0)
	assert.Equal(t, 2, n)
	require.ErrorIs(t, err, syscall.ENOSPC)
	assert.Equal(t, "ab", read(t, m, "d/x"))
}

func TestSampledCrashesStayWithinTheLimit(t *testing.T) {
	m := vfs.NewMem()
	m.BlockSize = 16
	require.NoError(t, m.MkdirAll("d"))
	for _, name := range []string{"d/a", "d/b", "d/c"} {
		create(t, m, name, string(make([]byte, 200)))
	}
	for _, limit := range []int{1, 2, 50} {
		n := 0
		for range m.Crashes(limit, rand.New(rand.NewPCG(1, 1))) {
			n++
		}
		assert.Equal(t, limit, n)
	}
}

func TestCrashesIgnoreLaterChanges(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("."))
	f := create(t, m, "f", "ab")
	require.NoError(t, f.Sync())
	require.NoError(t, m.SyncDir("."))
	_, err := f.WriteAt([]byte("cd"), 2)
	require.NoError(t, err)
	crashes := m.Crashes(0, nil)

	_, err = f.WriteAt([]byte("later"), 0)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.NoError(t, m.Rename("f", "g"))
	require.NoError(t, m.SyncDir("."))

	got := map[string]bool{}
	for c := range crashes {
		got[read(t, c.FS, "f")] = true
	}
	assert.Equal(t, set("ab", "abc", "abcd", "ab\x00\x00"), got)
}
