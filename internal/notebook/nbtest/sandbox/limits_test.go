//go:build linux || darwin

package sandbox

import (
	"math"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFreeSpace(t *testing.T) {
	assert.Positive(t, freeSpace(t.TempDir()))
	assert.Less(t, freeSpace(t.TempDir()), int64(math.MaxInt64))
	assert.EqualValues(t, math.MaxInt64, freeSpace(t.TempDir()+"/missing"))
}

// reportLittleSpace puts a df on the PATH that finds 1 GiB.
func reportLittleSpace(t *testing.T) {
	const script = "#!/bin/sh\necho 'my disk 9000000 7951424 1048576 88% /'\n"
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(dir+"/df", []byte(script), 0o755))
	t.Setenv("PATH", dir)
}

// limitFileSize makes the copy of a large file fail after 64 MiB.
func limitFileSize(t *testing.T) {
	var old syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &old))
	t.Cleanup(func() { assert.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &old)) })

	lower := syscall.Rlimit{Cur: 64 << 20, Max: old.Max}
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &lower))
}

func TestFullDiskLinksNoSmallDirectory(t *testing.T) {
	dir := makeModule(t, "data/out/a data/state")
	require.NoError(t, os.Truncate(dir+"/data/state", 300<<20))
	limitFileSize(t)

	paths := Paths{Named: []string{"data/state"}, Copies: []string{"data/out"}}
	_, err := prepareWithin(t.TempDir()+"/files", dir, paths, defaultLimits)
	require.ErrorIs(t, err, syscall.EFBIG)
}

func TestCopyThatDoesNotFit(t *testing.T) {
	for name, fill := range map[string]func(*testing.T){
		"beforehand": reportLittleSpace, "midway": limitFileSize,
	} {
		t.Run(name, func(t *testing.T) {
			dir := makeModule(t, "data/out/a data/raw small/out/a small/b")
			require.NoError(t, os.Truncate(dir+"/data/raw", 2<<30))
			root := t.TempDir() + "/files"
			fill(t)

			paths := Paths{Named: []string{"data", "small"}}
			_, err := prepareWithin(root, dir, paths, defaultLimits)
			require.ErrorContains(t, err, "cannot copy 2.0 GiB, mostly data, to ")
			require.ErrorContains(t, err, waysOut)
			assert.NoDirExists(t, root)

			paths.Copies = []string{"data/out", "small/out"}
			f, err := prepareWithin(root, dir, paths, defaultLimits)
			require.NoError(t, err)
			assert.FileExists(t, root+f.Dir+"/data/raw")
			for _, name := range []string{"/data/out/a", "/small/b"} {
				require.NoError(t, os.Remove(root+f.Dir+name))
				assert.FileExists(t, dir+name)
			}
		})
	}
}
