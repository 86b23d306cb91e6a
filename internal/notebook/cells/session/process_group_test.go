//go:build unix

package session

import (
	"context"
	"io"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCancelKillsTheWholeGroup(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()

	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		r.Read(make([]byte, 1))
		cancel()
	}()
	cmd := exec.Command("sh", "-c", "sleep 3600 & echo; wait")
	cmd.Stdout = w
	assert.ErrorContains(t, runInGroup(ctx, cmd), "killed")

	w.Close()
	_, err = io.ReadAll(r) // until no process has the pipe
	assert.NoError(t, err)
}
