package runner

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Stopping the group only closes a pipe, as the death of the test does.
func TestScratchEndsWithTheGroup(t *testing.T) {
	dir := makeModule(t, "")
	k := &notebookKernel{scratch: t.TempDir()}
	require.NoError(t, os.Symlink(dir, k.scratch+"/link"))

	stop := k.startGroup()
	stop()
	assert.NoDirExists(t, k.scratch)
	assert.FileExists(t, dir+"/n.ipynb")
}

func TestMovedOriginalOutlivesTheRun(t *testing.T) {
	for source, isOriginal := range map[string]bool{"/big/a": true, "/small": false} {
		dir := makeModule(t, "big/a small")
		require.NoError(t, os.Truncate(dir+"/big/a", 2<<30))
		require.NoError(t, os.Chtimes(dir+source, time.Time{}, time.Unix(1e9, 0)))

		scratch := t.TempDir()
		f, err := newNotebookFiles(scratch+"/files", makePlan(t, dir, "", ""))
		require.NoError(t, err)
		require.NoError(t, os.Rename(f.root+f.dir+source, f.root+f.dir+"/moved"))

		k := &notebookKernel{scratch: scratch, files: f}
		k.stopGroup = k.startGroup()
		k.stop()
		if isOriginal {
			assert.FileExists(t, scratch+"-kept"+f.dir+"/moved")
		} else {
			assert.FileExists(t, dir+source)
			assert.NoDirExists(t, scratch+"-kept")
		}
	}
}
