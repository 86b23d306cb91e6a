package runner

import (
	"os"
	"testing"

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
