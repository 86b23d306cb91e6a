//go:build unix

package engine_test

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/record"
)

func TestMoreSegmentsThanDescriptors(t *testing.T) {
	const limit, segments = 64, 80
	if os.Getenv("LOGBOOK_TEST_CHILD") == "" { // the limit applies to the whole process
		t.Parallel()
		self, err := os.Executable()
		require.NoError(t, err)
		child := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "LOGBOOK_TEST_CHILD=1")
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}

	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: limit}))
	t.Chdir(t.TempDir())
	e, err := engine.Open("data", engine.Options{Log: commitlog.Options{SegmentBytes: 1024}})
	require.NoError(t, err)
	h, err := e.CreateTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)

	t.Chdir(t.TempDir()) // files must be reopened where they were
	for range segments {
		_, err := h.Append(t.Context(), record.Record{Value: make([]byte, 1000)})
		require.NoError(t, err)
	}

	read := 0
	for _, err := range h.Records(t.Context(), 0, 0) {
		require.NoError(t, err)
		read++
	}
	require.Equal(t, segments, read)
	require.NoError(t, e.Close())
}
