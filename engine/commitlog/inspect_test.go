package commitlog_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/vfs"
)

func TestInspectOpenAndClosedLog(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, commitlog.Options{SegmentBytes: 1000})
	appendN(t, l, 30)
	in, err := commitlog.Inspect(nil, dir) // the log is still open
	require.NoError(t, err)
	assert.Equal(t, int64(30), in.End)
	assert.False(t, in.Clean)
	assert.Positive(t, in.Segments[len(in.Segments)-1].UnusedZeros)
	require.NoError(t, l.Close())
	in, err = commitlog.Inspect(nil, dir)
	require.NoError(t, err)
	assert.True(t, in.Clean)
	assert.Equal(t, int64(30), in.MarkNext)
	total := 0
	for _, s := range in.Segments {
		assert.NoError(t, s.Damage)
		assert.Equal(t, s.Bytes, s.Used)
		n := 0
		require.NoError(t, commitlog.InspectFrames(nil, s, in.Format, func(commitlog.FrameAt) bool { n++; return true }))
		assert.Equal(t, s.Frames, n)
		total += s.Records
	}
	assert.Equal(t, 30, total)
}

func TestInspectFramesOfASegmentThatWasCompactedSince(t *testing.T) {
	disk := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 1000})
	for i := range 30 {
		_, err := l.Append(record.Record{Key: []byte("k"), Value: value(i)})
		require.NoError(t, err)
	}
	in, err := commitlog.Inspect(disk, "log")
	require.NoError(t, err)

	_, err = l.Compact(0)
	require.NoError(t, err)

	first := in.Segments[0]
	var next int64
	require.NoError(t, commitlog.InspectFrames(disk, first, in.Format, func(f commitlog.FrameAt) bool {
		assert.Zero(t, f.Frame.Count, "compaction leaves only an empty batch")
		next = f.Frame.NextOffset()
		return true
	}))
	assert.GreaterOrEqual(t, next, first.Next, "that batch may cover the merged segments too")
}
