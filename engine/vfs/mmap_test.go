package vfs_test

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

func createMappable(t *testing.T, size int) (vfs.File, []byte) {
	if runtime.GOOS != "linux" {
		t.Skip("mmap is used only on Linux")
	}
	f, err := vfs.OS.Create(filepath.Join(t.TempDir(), "f"))
	require.NoError(t, err)
	content := bytes.Repeat([]byte("0123456789"), size/10+1)[:size]
	_, err = f.WriteAt(content, 0)
	require.NoError(t, err)
	return f, content
}

// A Loan is one reader's memory mapping of a file. A file allows only one at a time, and the mapped bytes stay valid
// after the file is closed and removed.
func TestLoan(t *testing.T) {
	f, content := createMappable(t, 100_000)
	var first, second vfs.Loan
	got := first.Lend(f, 10, 90_000)
	require.Equal(t, content[10:90_000], got)
	assert.Nil(t, second.Lend(f, 0, 10), "another loan is active")
	first.Return()
	assert.Nil(t, second.Lend(f, 0, 100_001), "range exceeds the file size")
	_, err := f.WriteAt(content, 100_000)
	require.NoError(t, err)
	got = second.Lend(f, 100_000, 200_000)
	assert.Equal(t, content, got, "the file has grown")
	require.NoError(t, f.Close())
	require.NoError(t, os.Remove(f.(interface{ Name() string }).Name()))
	assert.Equal(t, content, got)
	second.Return()
	second.Return() // releasing a mapping twice is harmless
	assert.Nil(t, first.Lend(f, 0, 1), "the file is closed")
}

// Mapping a second file releases the first.
func TestLoanOfAnotherFile(t *testing.T) {
	f, content := createMappable(t, 10_000)
	defer f.Close()
	g, _ := createMappable(t, 10_000)
	defer g.Close()
	var first, second vfs.Loan
	require.NotNil(t, first.Lend(f, 0, 10))
	require.NotNil(t, first.Lend(g, 0, 10))
	assert.Equal(t, content[:10], second.Lend(f, 0, 10))
}

// Writes to the mapped bytes do not reach the file.
func TestWritingToALoan(t *testing.T) {
	f, content := createMappable(t, 10_000)
	defer f.Close()
	var loan vfs.Loan
	clear(loan.Lend(f, 0, 10_000))
	loan.Return()
	read := make([]byte, 10_000)
	_, err := f.ReadAt(read, 0)
	require.NoError(t, err)
	assert.Equal(t, content, read)
}

// After Detach, mapped bytes survive truncating and overwriting the file.
func TestDetach(t *testing.T) {
	for _, from := range []int64{0, 5_000, 4096, 99_999} {
		f, content := createMappable(t, 100_000)
		var loan vfs.Loan
		got := loan.Lend(f, 0, 100_000)
		require.NoError(t, vfs.Detach(f, from, 100_000))
		require.NoError(t, f.Truncate(from))
		_, err := f.WriteAt(make([]byte, 50_000), from)
		require.NoError(t, err)
		assert.Equal(t, content, got, "truncated at %d", from)
		assert.Nil(t, new(vfs.Loan).Lend(f, 0, 1), "no new loans after Detach")
		loan.Return()
		require.NoError(t, f.Close())
	}
}

func TestLendAndDetachWithoutMmapSupport(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, disk.MkdirAll("/d"))
	f, err := disk.Create("/d/f")
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("here"), 0)
	require.NoError(t, err)
	assert.Nil(t, new(vfs.Loan).Lend(f, 0, 4))
	assert.NoError(t, vfs.Detach(f, 0, 4))
}
