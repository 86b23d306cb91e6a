//go:build exhaustive

package checkout

import (
	"archive/zip"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The test needs PyPI, from which pip downloads the build backend.
func TestWheelOfAUsedCheckoutHasOnlyTheSources(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}

	used := fstest.MapFS{}
	for _, name := range sources {
		info, err := os.Stat("../../" + name)
		require.NoError(t, err)
		if info.IsDir() {
			name += "/a.txt"
		}
		used[name] = &fstest.MapFile{}
	}
	for _, name := range []string{
		".gitignore", "pyproject.toml", "engine/internal/release/release.go", "tools/hatch_build.py",
		"tools/logbook_lessons/__init__.py", "tools/logbook_lessons/__main__.py",
	} {
		data, err := os.ReadFile("../../" + name)
		require.NoError(t, err)
		used[name] = &fstest.MapFile{Data: data}
	}

	want := []string{"logbook_lessons/__init__.py", "logbook_lessons/__main__.py"}
	others := []string{"engine/.env", "notebooks/experiment-test/notebook_test.go"}
	for name := range used {
		want = append(want, "logbook_lessons/project/"+name)
		others = append(others, path.Join(path.Dir(name), ".ipynb_checkpoints", "a-checkpoint.py"))
	}
	for _, name := range others {
		used[name] = &fstest.MapFile{}
	}
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, used))

	assert.ElementsMatch(t, want, wheelFiles(t, python, root))
}

// wheelFiles builds the wheel of the project in root, and lists its files without the metadata.
func wheelFiles(t *testing.T, python, root string) []string {
	t.Helper()
	venv := t.TempDir()
	if out, err := exec.Command(python, "-m", "venv", venv).CombinedOutput(); err != nil {
		t.Skipf("python3 cannot create a virtual environment: %s", out)
	}

	dir := t.TempDir()
	pip := exec.Command(filepath.Join(venv, "bin", "python"), "-m", "pip",
		"wheel", "--no-deps", "--no-cache-dir", "--wheel-dir", dir, root)
	out, err := pip.CombinedOutput()
	require.NoError(t, err, "%s", out)

	built, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, built, 1)
	wheel, err := zip.OpenReader(filepath.Join(dir, built[0].Name()))
	require.NoError(t, err)
	defer wheel.Close()

	var names []string
	for _, f := range wheel.File {
		if !strings.Contains(f.Name, ".dist-info/") {
			names = append(names, f.Name)
		}
	}
	return names
}
