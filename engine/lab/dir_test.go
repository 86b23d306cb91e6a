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

func TestProjectOfANotebookTestIsNotItsCopy(t *testing.T) {
	original := lab.Source("go.mod")
	copied := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(copied, "engine", "lab"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(copied, "go.mod"), nil, 0o644))

	t.Setenv("GONB_DIR", copied)
	t.Setenv("LOGBOOK_TEST_NOTEBOOKS", filepath.Join(filepath.Dir(original), "n-test"))
	assert.Equal(t, original, lab.Source("go.mod"))
}

func TestScratchDirectoryWithoutAWritableCheckout(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", "")
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", t.TempDir())
	cached := filepath.Join(lab.Must(os.UserCacheDir()), "logbook", "lab", "my-log")

	enterProject := func(name string) string {
		root := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.MkdirAll(filepath.Join(root, "engine", "lab"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
		t.Setenv("GONB_DIR", root)
		return filepath.Join(root, ".build")
	}

	build := enterProject("checkout")
	assert.Equal(t, filepath.Join(build, "lab", "my-log"), lab.Fresh("my-log"))

	build = enterProject("module@v1.5.0")
	assert.Equal(t, cached, lab.Fresh("my-log"))
	assert.NoDirExists(t, build)

	// Unlike a file mode, a file in the way also stops root.
	build = enterProject("unwritable")
	require.NoError(t, os.WriteFile(build, nil, 0o644))
	assert.Equal(t, cached, lab.Fresh("my-log"))
}
