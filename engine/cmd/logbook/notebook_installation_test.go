package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// registerFakeLessons makes a folder of lessons whose Python prints how it was called, registers its
// kernel, and leaves the test in another directory, which has a notebook.
func registerFakeLessons(t *testing.T) (root, dir string) {
	root, dir = filepath.Join(t.TempDir(), "my $lessons"), t.TempDir()
	data := t.TempDir()
	const python = "#!/bin/sh\nprintf '[%s]' \"$NOTEBOOK_PATH\" \"$@\"\nexit \"${STATUS:-0}\"\n"
	for file, text := range map[string]string{
		filepath.Join(root, lessonsProgram, "main.go"):    "",
		filepath.Join(root, "notebooks/kernel/export.py"): "",
		filepath.Join(root, "tools/python"):               python,
		filepath.Join(data, "kernels/logbook/paths"):      root + "\n/usr/local/go/bin\n",
		filepath.Join(dir, "-my notes.ipynb"):             "{}",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o700))
	}

	t.Setenv("JUPYTER_PATH", "")
	t.Setenv("JUPYTER_DATA_DIR", data)
	t.Chdir(dir)
	return root, dir
}

func TestNotebookCommandsUseTheRegisteredKernel(t *testing.T) {
	root, dir := registerFakeLessons(t)
	scripts := filepath.Join(root, "notebooks/kernel")

	out, errOut, code := run(t, "", "notebook", "run", "./...")
	require.Zero(t, code, errOut)
	assert.Equal(t, "["+dir+"/...]["+scripts+"/rerun.py]", out)

	out, errOut, code = run(t, "", "notebook", "export", "--no-code", "--", "-my notes.ipynb", "a.HTML")
	require.Zero(t, code, errOut)
	assert.Equal(t, "[]["+scripts+"/export.py][--no-code][--][-my notes.ipynb][a.HTML]", out)

	t.Setenv("STATUS", "1")
	_, errOut, code = run(t, "", "notebook", "run", ".")
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "notebook run failed")
}

func TestNotebookCommandsSayWhatIsMissing(t *testing.T) {
	root, _ := registerFakeLessons(t)
	refuses := func(want string, args ...string) {
		t.Helper()
		out, errOut, code := run(t, "", append([]string{"notebook"}, args...)...)
		assert.NotZero(t, code)
		assert.Empty(t, out)
		assert.Contains(t, errOut, want)
	}

	refuses("ends in .html or .md", "export", "./-my notes.ipynb", "./-my notes.ipynb")
	refuses("missing.ipynb", "export", "missing.ipynb", "a.md")
	refuses("missing.ipynb", "run", "missing.ipynb")
	refuses("empty", "run", "")

	require.NoError(t, os.Remove(filepath.Join(root, "notebooks/kernel/export.py")))
	refuses("older than this command", "run", ".")

	require.NoError(t, os.RemoveAll(root))
	refuses("make install-kernel", "run", ".")
}
