package vfs_test

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/vfs"
)

func TestFoldCaseIgnoresAndPreservesCase(t *testing.T) {
	m := vfs.NewMem()
	m.FoldCase = true
	require.NoError(t, m.MkdirAll("Data/Pay"))
	require.NoError(t, m.MkdirAll("data/pay"))
	require.NoError(t, vfs.WriteFileAtomic(m, "data/PAY/File", []byte("old")))
	require.NoError(t, vfs.WriteFileAtomic(m, "DATA/pay/file", []byte("new")))
	for _, m := range []*vfs.Mem{m.Kill(), m.LosePower(), m} {
		assert.Equal(t, []string{"Data/Pay/File"}, m.Files("data"))
		data, err := vfs.ReadFile(m, "data/pay/FILE", 10)
		require.NoError(t, err)
		assert.Equal(t, "new", string(data))
		_, err = m.Create("data/pay/FILE")
		require.ErrorIs(t, err, fs.ErrExist)
		_, err = m.Lock("data/pay/file")
		require.NoError(t, err)
		_, err = m.Lock("data/pay/FILE")
		require.ErrorIs(t, err, vfs.ErrLocked)
		require.NoError(t, m.Rename("data/pay/file", "DATA/PAY/FILE"))
		assert.Equal(t, []string{"Data/Pay/FILE"}, m.Files("data"))
		require.NoError(t, m.Remove("data/pay/file"))
		require.NoError(t, m.Remove("data/pay"))
		names, err := m.ReadDir("data")
		require.NoError(t, err)
		assert.Empty(t, names)
	}
}
