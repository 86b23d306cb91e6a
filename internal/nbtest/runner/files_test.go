package runner

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFiles(t *testing.T) {
	top := t.TempDir()
	dir := filepath.Join(top, "a [module]", "notes")
	const large = notebookMaxFileBytes
	sizes := map[string]int64{
		"../go.mod": 1, "../sibling/small": 1, "data/0.log": large, "input": large,
		"../../outside/named": 1, "../../elsewhere/target": 1,
	}
	for name, size := range sizes {
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, nil, 0o644))
		require.NoError(t, os.Truncate(name, size))
	}
	require.NoError(t, os.Symlink(filepath.Join(top, "elsewhere"), filepath.Join(dir, "link")))

	f, err := newNotebookFiles(t.TempDir(), dir, []string{"input"}, []string{"data", "input/x", "../../outside/named"})
	require.NoError(t, err)
	write := func(name string) {
		require.NoError(t, os.WriteFile(filepath.Join(f.root, f.dir, name), []byte("changed"), 0o644))
	}
	for _, name := range []string{"../sibling/small", "data/0.log", "../../outside/named", "link/target", "new"} {
		write(name)
	}

	for name, size := range sizes {
		info, err := os.Stat(filepath.Join(dir, name))
		require.NoError(t, err)
		assert.Equal(t, size, info.Size(), name)
	}
	assert.NoFileExists(t, filepath.Join(dir, "new"))
	assert.Contains(t, f.advice(), "with: data, ../sibling/small, ")
	require.NoError(t, f.checkLinks())

	write("input")
	assert.ErrorContains(t, f.checkLinks(), "// test: copy input")
}
