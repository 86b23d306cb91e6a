package main

import (
	"io"
	"os"
	"testing"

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
