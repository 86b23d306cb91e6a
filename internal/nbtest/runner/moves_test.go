package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A run ends with stop, or with the end of its process group if the test is interrupted.
func TestMovedOriginalOutlivesTheRun(t *testing.T) {
	for name, c := range map[string]struct {
		source, script string
		paths          NotebookPaths
		isOriginal     bool
	}{
		"within the copy": {source: "small"},
		"from a link":     {source: "big/a", paths: NotebookPaths{Copies: []string{"small"}}, isOriginal: true},
		"by a cell":       {source: "../../inbox/a", paths: NotebookPaths{MayMove: true}, isOriginal: true},
		"by a script":     {source: "../../inbox/a", script: `mv "$1" moved`, isOriginal: true},
	} {
		for _, isInterrupted := range []bool{false, true} {
			dir := makeModule(t, "n-test/a big/a big/b small ../../inbox/a")
			if c.paths.Copies != nil {
				require.NoError(t, os.Truncate(dir+"/big/b", 11<<30))
			}
			require.NoError(t, os.Chtimes(filepath.Join(dir, c.source), time.Time{}, time.Unix(1e9, 0)))
			require.NoError(t, os.WriteFile(dir+"/job.sh", []byte(c.script), 0o644))
			t.Setenv("TMPDIR", t.TempDir())
			t.Chdir(dir) // undoes the change that restart makes

			k := &notebookKernel{testDir: dir + "/n-test", notebookTest: notebookTest{paths: c.paths}}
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
