package vfs_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

func TestLentBytesOutliveTheFile(t *testing.T) {
	f, err := vfs.OS.Create(filepath.Join(t.TempDir(), "f"))
	require.NoError(t, err)
	defer f.Close()
	_, err = f.WriteAt([]byte("boarding"), 0)
	require.NoError(t, err)
	if !vfs.View(f, 0, 8, func([]byte) {}) {
		t.Skip("this platform does not use mmap")
	}

	var loan vfs.Loan
	defer loan.Return()
	assert.Nil(t, loan.Lend(f, 0, 9))
	clear(loan.Lend(f, 0, 8))
	got := loan.Lend(f, 0, 5)

	require.NoError(t, vfs.Detach(f, 0, 8))
	require.NoError(t, f.Truncate(0))
	assert.Equal(t, "board", string(got))
}
