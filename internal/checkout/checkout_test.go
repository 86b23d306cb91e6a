package checkout

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFilesLeavesOutTheUsers(t *testing.T) {
	want := []string{"engine/engine.go", "notebooks/kernel/lab.py"}
	for _, name := range sources {
		if name != "engine" && name != "notebooks" {
			want = append(want, name)
		}
	}
	others := []string{
		"Untitled.ipynb", "notes.md", "data/identity", "venv/lib/a.py", "mine/log/log.go",
		"notebooks/data/identity", "engine/logbook-data/identity", "engine/env/pyvenv.cfg",
		"engine/.ipynb_checkpoints/engine-checkpoint.go",
	}

	used := fstest.MapFS{}
	for _, name := range slices.Concat(want, others) {
		used[name] = &fstest.MapFile{}
	}
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, used))

	got, err := Files(root)
	require.NoError(t, err)
	assert.ElementsMatch(t, want, got)
}

// The Makefile must also work in the folder that logbook-lessons creates.
func TestPythonPackageHasEverySource(t *testing.T) {
	project, err := os.ReadFile("../../pyproject.toml")
	require.NoError(t, err)

	for _, name := range sources {
		assert.Contains(t, string(project), fmt.Sprintf("%q = %q", name, "logbook_lessons/project/"+name))
	}
}
