package sandbox

import (
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFilesThatChangeDuringTheCopy(t *testing.T) {
	dir := makeModule(t, "d/grows d/gone/a d/file d/dir/a")
	plan := makePlan(t, dir, "", "")
	for _, name := range []string{"gone", "file", "dir"} {
		require.NoError(t, os.RemoveAll(dir+"/d/"+name))
	}
	for _, name := range []string{"grows", "new", "dir"} {
		require.NoError(t, os.WriteFile(dir+"/d/"+name, []byte("more"), 0o644))
	}
	require.NoError(t, os.Mkdir(dir+"/d/file", 0o755))

	f, err := newFiles(t.TempDir(), plan)
	require.NoError(t, err)
	assert.FileExists(t, f.Root+f.Dir+"/d/grows")
	assert.NoFileExists(t, f.Root+f.Dir+"/d/new", "a link would split the directory")
	assert.Empty(t, f.Advice(nil, ""))
}

func TestUnreadableFiles(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root can read every file")
	}
	dir := makeModule(t, "d/a d/file d/dir/a")
	require.NoError(t, os.Chmod(dir+"/d/file", 0))
	require.NoError(t, os.Chmod(dir+"/d/dir", 0))
	defer os.Chmod(dir+"/d/dir", 0o755)

	f, err := newFiles(t.TempDir(), makePlan(t, dir, "", ""))
	require.NoError(t, err)
	for _, name := range []string{"/d/file", "/d/dir/a"} {
		_, err := os.ReadFile(f.Root + f.Dir + name)
		assert.ErrorIs(t, err, fs.ErrPermission)
	}
	require.NoError(t, os.Remove(f.Root+f.Dir+"/d/a"))
	assert.FileExists(t, dir+"/d/a")
}

func TestAdviceNamesOnlyWhatTheRunChanged(t *testing.T) {
	dir := makeModule(t, "d/input d/output")
	f, err := newFiles(t.TempDir(), makePlan(t, dir, "", ""))
	require.NoError(t, err)
	named := []string{"d", "d/input", "n*", "result"}

	require.NoError(t, os.WriteFile(dir+"/d/input", []byte("by another program"), 0o644))
	assert.Empty(t, f.Advice(named, ""))

	require.NoError(t, os.WriteFile(f.Root+f.Dir+"/result", nil, 0o644))
	assert.Contains(t, f.Advice(named, ""), "left in: result\n")

	require.NoError(t, os.WriteFile(f.Root+f.Dir+"/d/output", []byte("more"), 0o644))
	assert.Contains(t, f.Advice(named, ""), "started with: d/output\n")
}
