package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestExpandHome(t *testing.T) {
	home, here := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(here)
	for path, want := range map[string]string{"~/data": filepath.Join(home, "data"), "~": home, "data": "data", "a/~/b": "a/~/b", "": "", "~x": "~x"} {
		got, err := expandHome(path)
		require.NoError(t, err)
		assert.Equal(t, want, got, path)
	}
	for _, path := range []string{"$HOME/data", "${DATA}", "%APPDATA%/logbook", "file:///data", "s3://bucket/data"} {
		_, err := expandHome(path)
		assert.ErrorContains(t, err, "is not a path", path)
	}
	for _, path := range []string{"$", "a$HOME", "50%/%", "./$HOME/data", `C:\data`} {
		got, err := expandHome(path)
		require.NoError(t, err)
		assert.Equal(t, path, got)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(here, "~", "data"), 0o700))
	_, err := expandHome("~/data")
	assert.ErrorContains(t, err, "./~/data")
}
