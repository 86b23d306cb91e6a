//go:build exhaustive

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Release 1.5.19 does not know the stored "old copy" alarm, and opens such a disk like any other.
func TestRollbackOpensStoredAlarm(t *testing.T) {
	const release = "58eba51c"
	if exec.Command("git", "cat-file", "-e", release).Run() != nil {
		t.Skip("release 1.5.19 is not in this clone's history")
	}

	dir := t.TempDir()
	program := filepath.Join(dir, "logbook")
	require.NoError(t, buildAt(t.Context(), release, program))
	unpack := exec.Command("tar", "-xzf", "../../../../testdata/stored/OLD-COPY.tgz", "-C", dir)
	require.NoError(t, unpack.Run())

	c, err := newCluster(program, options{brokers: 3, controller: "quorum", dir: filepath.Join(dir, "cluster")})
	require.NoError(t, err)
	defer c.close()
	require.NoError(t, c.start())
	_, err = c.awaitFullISR(t.Context(), 2)
	require.NoError(t, err)

	out, err := exec.Command(program, "consume", "flights", "-b", c.addresses(0)[2]).Output()
	require.NoError(t, err)
	assert.Equal(t, []string{"flight0", "flight1", "flight2", "flight3", "flight4", "flight5"},
		strings.Fields(string(out)))
}
