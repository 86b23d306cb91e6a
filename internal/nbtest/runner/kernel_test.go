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

	stop, _ := k.startGroup()
	stop()
	assert.NoDirExists(t, k.scratch)
	assert.FileExists(t, dir+"/n.ipynb")
}

func TestMovedOriginalOutlivesTheRun(t *testing.T) {
	for source, isOriginal := range map[string]bool{"/big/a": true, "/small": false} {
		dir := makeModule(t, "big/a small")
		require.NoError(t, os.Truncate(dir+"/big/a", 2<<30))

		scratch := t.TempDir()
		f, err := newNotebookFiles(scratch+"/files", makePlan(t, dir, "", ""))
		require.NoError(t, err)
		require.NoError(t, os.Rename(f.root+f.dir+source, f.root+f.dir+"/moved"))

		k := &notebookKernel{scratch: scratch, files: f}
		k.stopGroup, _ = k.startGroup()
		k.stop()
		if isOriginal {
			assert.FileExists(t, scratch+"-kept"+f.dir+"/moved")
		} else {
			assert.FileExists(t, dir+source)
			assert.NoDirExists(t, scratch+"-kept")
		}
	}
}

func TestInterruptedRunKeepsAMovedOriginal(t *testing.T) {
	for source, isOriginal := range map[string]bool{"/big/a": true, "/small": false} {
		dir := makeModule(t, "n-test/a big/a small")
		if isOriginal {
			require.NoError(t, os.Truncate(dir+source, 2<<30))
		}
		t.Setenv("TMPDIR", t.TempDir())
		t.Chdir(dir) // undoes the change that restart makes

		k := &notebookKernel{testDir: dir + "/n-test"}
		require.NoError(t, k.restart())
		require.NoError(t, os.Rename(k.dir+source, k.dir+"/moved"))

		k.stopGroup()
		if isOriginal {
			assert.FileExists(t, k.dir+"/moved")
		} else {
			assert.NoDirExists(t, k.scratch)
		}
	}
}

// The job writes only once the shell that started it has ended.
func TestCellWaitsForABackgroundJobThatHoldsItsOutput(t *testing.T) {
	k := &notebookKernel{scratch: t.TempDir(), ctx: t.Context(), env: os.Environ()}
	stop, _ := k.startGroup()
	defer stop()

	r := k.run(&notebookCell{commands: func(k *notebookKernel) {
		assert.Zero(t, k.bash("").WaitDelay, "the wait has no limit of its own")
		k.shell("sleep 3600 > /dev/null 2>&1 &")
		k.shell("(while kill -0 $$ 2> /dev/null; do sleep 0.01; done; echo late) &")
	}})
	require.NoError(t, r.err)
	assert.Equal(t, "late\n", r.stdout.String())
}

func TestKillingTheGroupEndsABackgroundJob(t *testing.T) {
	k := &notebookKernel{scratch: t.TempDir(), ctx: t.Context(), current: &notebookResult{}}
	stop, _ := k.startGroup()
	defer stop()

	cmd := k.bash("sleep 3600 &")
	require.NoError(t, cmd.Start())
	k.killGroup()
	_ = cmd.Wait() // the shell may have ended first
	assert.NotNil(t, cmd.ProcessState)
}
