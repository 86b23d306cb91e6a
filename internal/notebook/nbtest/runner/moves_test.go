package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"logbook/internal/notebook/nbtest/sandbox"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// makeFiles returns the directory of a notebook, one below its module's, with some empty files.
func makeFiles(t *testing.T, names ...string) string {
	dir := filepath.Join(t.TempDir(), "module", "notes")
	for _, name := range append(names, "../go.mod", "n.ipynb") {
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, nil, 0o644))
	}
	return dir
}

// A run ends with stop, or with the end of its process group if the test is interrupted.
func TestMovedOriginalOutlivesTheRun(t *testing.T) {
	for name, c := range map[string]struct {
		source, script string
		paths          sandbox.Paths
		isOriginal     bool
	}{
		"within the copy": {source: "small"},
		"from a link":     {source: "big/a", paths: sandbox.Paths{Copies: []string{"small"}}, isOriginal: true},
		"by a cell":       {source: "../../inbox/a", paths: sandbox.Paths{MayMove: true}, isOriginal: true},
		"by a script":     {source: "../../inbox/a", script: `mv "$1" moved`, isOriginal: true},
	} {
		for _, isInterrupted := range []bool{false, true} {
			dir := makeFiles(t, "n-test/a", "big/a", "big/b", "small", "../../inbox/a")
			if c.paths.Copies != nil {
				require.NoError(t, os.Truncate(dir+"/big/b", 11<<30))
			}
			require.NoError(t, os.Chtimes(filepath.Join(dir, c.source), time.Time{}, time.Unix(1e9, 0)))
			require.NoError(t, os.WriteFile(dir+"/job.sh", []byte(c.script), 0o644))
			t.Setenv("TMPDIR", t.TempDir())
			t.Chdir(dir) // undoes the change that restart makes

			k := &kernel{testDir: dir + "/n-test", notebook: notebook{paths: c.paths}}
			require.NoError(t, k.restart())
			require.NoError(t, os.Rename(k.dir+"/"+c.source, k.dir+"/moved"))

			scratch := k.scratch
			if isInterrupted {
				k.stopGroup()
			} else {
				k.stop()
				assert.Equal(t, c.isOriginal, k.movedOriginal, name)
			}

			if c.isOriginal {
				assert.FileExists(t, k.dir+"/moved", name)
			} else {
				assert.NoDirExists(t, scratch, name)
			}
		}
	}
}
