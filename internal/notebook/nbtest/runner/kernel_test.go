package runner

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Stopping the group only closes a pipe, as the death of the test does.
func TestScratchEndsWithTheGroup(t *testing.T) {
	dir := makeFiles(t)
	k := &kernel{scratch: t.TempDir()}
	require.NoError(t, os.Symlink(dir, k.scratch+"/link"))

	stop, _ := k.startGroup()
	stop()
	assert.NoDirExists(t, k.scratch)
	assert.FileExists(t, dir+"/n.ipynb")
}

// The job writes only once the shell that started it has ended.
func TestCellWaitsForABackgroundJobThatHoldsItsOutput(t *testing.T) {
	k := &kernel{scratch: t.TempDir(), ctx: t.Context(), env: os.Environ()}
	stop, _ := k.startGroup()
	defer stop()

	r := k.run(&cell{commands: func(k *kernel) {
		assert.Zero(t, k.bash("").WaitDelay, "the wait has no limit of its own")
		k.shell("sleep 3600 > /dev/null 2>&1 &")
		k.shell("(while kill -0 $$ 2> /dev/null; do sleep 0.01; done; echo late) &")
	}})
	require.NoError(t, r.err)
	assert.Equal(t, "late\n", r.stdout.String())
}

func TestKillingTheGroupEndsABackgroundJob(t *testing.T) {
	k := &kernel{scratch: t.TempDir(), ctx: t.Context(), current: &result{}}
	stop, _ := k.startGroup()
	defer stop()

	cmd := k.bash("sleep 3600 &")
	require.NoError(t, cmd.Start())
	k.killGroup()
	_ = cmd.Wait() // the shell may have ended first
	assert.NotNil(t, cmd.ProcessState)
}
