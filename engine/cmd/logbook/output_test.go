package main

import (
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestUnwrittenOutputFails(t *testing.T) {
	dir := newCopySource(t)
	log := filepath.Join(dir, "topics", "t", "partition-000000")

	for _, line := range []string{
		"--help", "--version", "version", "help topic", "completion bash", "topic",
		"inspect --frames " + log, "inspect --frames --json " + log, "repair " + dir,
		"produce t --json -b " + dir, "consume t -b " + dir, "topic list -b " + dir,
	} {
		root := rootCommand()
		root.SetIn(strings.NewReader("a\n"))
		root.SetErr(io.Discard)

		var stderr strings.Builder
		code, _ := execute(t.Context(), root, strings.Fields(line), fullDisk{}).report(&stderr)
		assert.Equal(t, exitFailed, code, line)
		assert.Equal(t, "logbook: "+syscall.ENOSPC.Error()+"\n", stderr.String(), line)
	}
}

// A command exits silently when its standard output is closed early.
func TestClosedStandardOutput(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	a.must(keyedLines(20_000, "a line to print"), "produce", "t")
	for _, args := range [][]string{{"consume", "t"}, {"consume", "t", "--json"}, {"consume", "t", "--group", "g"}, {"topic", "list"}, {"serve", "--help"}} {
		cmd := exec.Command(logbookBinary, append(args, "--broker", a.address)...)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		var output strings.Builder
		cmd.Stderr = &output
		require.NoError(t, cmd.Start())
		_, err = io.ReadFull(out, make([]byte, 1))
		require.NoError(t, err)
		require.NoError(t, out.Close())
		_ = cmd.Wait() // either exit status is fine: a command with little output may finish before the pipe closes
		assert.Contains(t, []int{0, exitFailed}, cmd.ProcessState.ExitCode(), "%v", args)
		assert.Empty(t, output.String(), "%v", args)
	}
}
