package lab_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
)

func TestNamesStayInsideTheScratchDirectory(t *testing.T) {
	top := t.TempDir()
	scratch, keep := filepath.Join(top, "scratch"), filepath.Join(top, "keep")
	t.Setenv("LOGBOOK_LAB", scratch)
	other := lab.Fresh("other/lesson")
	require.NoError(t, os.MkdirAll(filepath.Join(keep, "work"), 0o755))
	require.NoError(t, os.Symlink(top, filepath.Join(scratch, "link")))
	for _, name := range []string{"", ".", "..", "../keep", "a/../../keep", "a/..", keep, "link/keep"} {
		assert.Panics(t, func() { lab.Fresh(name) }, name)
		assert.Panics(t, func() { lab.Dir(name) }, name)
		assert.Panics(t, func() { lab.StartBroker(name) }, name)
	}
	assert.Panics(t, func() { lab.File("../../keep/file") })
	assert.DirExists(t, filepath.Join(keep, "work"))
	assert.DirExists(t, other)
}

func TestProjectFilesAreFoundFromAnyDirectory(t *testing.T) {
	t.Setenv("GONB_DIR", t.TempDir())
	assert.FileExists(t, lab.Source("engine/lab/dir.go"))
}
