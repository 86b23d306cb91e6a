package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

func TestInspectFramesOfALogThatHasChanged(t *testing.T) {
	dir := t.TempDir()
	l, err := commitlog.Open(dir, commitlog.Options{SegmentBytes: 200})
	require.NoError(t, err)
	defer l.Close()
	for range 6 {
		_, err := l.Append(record.Record{Value: []byte("boarding")})
		require.NoError(t, err)
	}

	in, err := commitlog.Inspect(nil, dir)
	require.NoError(t, err)
	show := func() error { return inspectFrames(t.Context(), &globalFlags{}, io.Discard, in, 0, 10) }

	require.NoError(t, l.AdvanceLogStart(2))
	require.NoError(t, show(), "retention has deleted the first segment")

	require.NoError(t, os.Truncate(in.Segments[2].File, 10))
	require.ErrorContains(t, show(), "changed while it was being read")

	in, err = commitlog.Inspect(nil, dir)
	require.NoError(t, err)
	require.ErrorAs(t, show(), new(*commitlog.CorruptionError), "the damage is still there")
}

func TestInspectASegment(t *testing.T) {
	dir := t.TempDir()
	log, err := commitlog.Open(dir, commitlog.Options{})
	require.NoError(t, err)
	_, err = log.Append(record.Record{Value: []byte("a")})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	for typed, want := range map[string]string{"": "offsets 0 to 0", "--frames --from 1": "ends before offset 1", "--frames -c 0": "must be at least 1"} {
		var out bytes.Buffer
		root := rootCommand()
		root.SetOut(&out)
		root.SetArgs(append([]string{"inspect", filepath.Join(dir, commitlog.SegmentName(0)+".log")}, strings.Fields(typed)...))
		if err := root.ExecuteContext(t.Context()); err != nil {
			out.WriteString(err.Error())
		}
		assert.Contains(t, out.String(), want, typed)
	}
}

// Inspecting a data directory suggests the partition directories inside it.
func TestInspectSuggestsPartitionDirectories(t *testing.T) {
	dir := t.TempDir()
	log := filepath.Join(dir, "topics", "t", "partition-000000")
	require.NoError(t, os.MkdirAll(log, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(log, "log.meta"), nil, 0o644))
	root := rootCommand()
	root.SetArgs([]string{"inspect", dir})
	_, hint := classifyError(root.ExecuteContext(t.Context()))
	assert.Equal(t, "try one of these partition directories: "+log, hint)
}

func TestInspectListsCopiesOfTornTails(t *testing.T) {
	dir := t.TempDir()
	log, err := commitlog.Open(dir, commitlog.Options{})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	const name = "cut-01700000000000000000-00000000000000000007.torn"
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("half"), 0o600))

	for _, flags := range [][]string{nil, {"--json"}} {
		var out bytes.Buffer
		root := rootCommand()
		root.SetOut(&out)
		root.SetArgs(append([]string{"inspect", dir}, flags...))
		require.NoError(t, root.ExecuteContext(t.Context()))
		assert.Contains(t, out.String(), name)
	}
}
