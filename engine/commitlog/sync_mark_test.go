package commitlog_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A log emptied by retention keeps its log end offset.
func TestRetentionNeverForgetsTheNextOffset(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, commitlog.Options{SegmentBytes: 160})
	appendN(t, l, 12)
	require.NoError(t, l.AdvanceLogStart(12))
	assert.Equal(t, []int64{12, 12}, []int64{l.StartOffset(), l.EndOffset()})
	require.NoError(t, l.Close())
	l = open(t, dir, commitlog.Options{SegmentBytes: 160})
	assert.Equal(t, []int64{12, 12}, []int64{l.StartOffset(), l.EndOffset()})
	got, err := l.Append(record.Record{Value: value(12)})
	require.NoError(t, err)
	assert.Equal(t, int64(12), got.BaseOffset)
	for offset := range int64(12) {
		_, err := l.Read(offset)
		var oor *commitlog.OffsetOutOfRangeError
		require.ErrorAs(t, err, &oor, fmt.Sprint(offset))
	}
}

// A log that has lost its segments must not open as a new, empty log, because its saved fsync position shows that it
// had records.
func TestALogWhoseMarkIsAheadIsNotNew(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 400}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for i := range 10 {
		_, err := l.Append(record.Record{Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	m = m.Kill()
	for _, f := range m.Files("log") {
		if !strings.HasSuffix(f, "mark") && !strings.HasSuffix(f, "log.meta") {
			require.NoError(t, m.Remove(f))
		}
	}
	opt.FS = m
	_, err = commitlog.Open("log", opt)
	var corrupt *commitlog.CorruptionError
	require.ErrorAs(t, err, &corrupt)
	assert.EqualValues(t, 10, corrupt.Offset)
}
