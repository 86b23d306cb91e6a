package commitlog_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Tombstone retention starts at the first compaction, not at the record's timestamp, and expires without further
// writes.
func TestTombstoneRetentionIgnoresRecordTimestamp(t *testing.T) {
	now := baseTime
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 300, Now: func() time.Time { return now }}
	l := open(t, "log", opt)
	old := now.Add(-48 * time.Hour)
	for _, r := range []record.Record{{Key: []byte("k"), Value: []byte("v"), Timestamp: old}, {Key: []byte("k"), Timestamp: old}} {
		_, err := l.Append(r)
		require.NoError(t, err)
	}
	fill := func() {
		for i := range 3 {
			_, err := l.Append(record.Record{Key: fmt.Append(nil, i), Value: make([]byte, 250)})
			require.NoError(t, err)
		}
	}
	tombstone := func() bool {
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			if string(r.Key) == "k" {
				require.Nil(t, r.Value)
				return true
			}
		}
		return false
	}
	const stays = 24 * time.Hour
	for hour := range 24 {
		if hour < 4 {
			fill()
		}
		_, err := l.CompactEligible(stays, 0, l.EndOffset())
		require.NoError(t, err)
		require.True(t, tombstone(), "after %d hours", hour)
		now = now.Add(time.Hour)
		if hour%5 == 2 {
			require.NoError(t, l.Close())
			l = open(t, "log", opt)
		}
	}
	now = now.Add(time.Hour)
	_, err := l.CompactEligible(stays, 0, l.EndOffset())
	require.NoError(t, err)
	assert.False(t, tombstone())
}

// A tombstone at an offset reused after truncation gets a full retention period.
func TestTombstoneAtReusedOffsetIsRetained(t *testing.T) {
	for name, cut := range map[string]func(l *commitlog.Log) error{
		"truncated": func(l *commitlog.Log) error { _, err := l.Truncate(1); return err },
		"reset":     func(l *commitlog.Log) error { return l.Reset(0) },
	} {
		now := baseTime
		l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 300, Now: func() time.Time { return now }})
		put := func(key string, value []byte) {
			_, err := l.Append(record.Record{Key: []byte(key), Value: value, Timestamp: baseTime})
			require.NoError(t, err)
		}
		write := func() {
			put("a", []byte("1"))
			put("k", nil)
			put("b", make([]byte, 250))
			put("c", make([]byte, 250))
			_, err := l.Compact(time.Hour)
			require.NoError(t, err)
		}
		write()
		now = now.Add(2 * time.Hour)
		require.NoError(t, cut(l), name)
		write()
		present := false
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			present = present || string(r.Key) == "k"
		}
		assert.True(t, present, name)
	}
}

// A consumer's read skips segments that compaction has emptied.
func TestReadFramesSkipsEmptyBatches(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 300})
	for range 100 {
		_, err := l.Append(record.Record{Key: []byte("k"), Value: []byte(strings.Repeat("v", 100))})
		require.NoError(t, err)
	}
	_, err := l.Compact(time.Hour)
	require.NoError(t, err)
	var got []int64
	reads, limit := 0, l.EndOffset()
	for from := int64(0); from < limit; reads++ {
		c, err := l.ReadFrames(from, limit, 1<<20)
		require.NoError(t, err)
		require.Greater(t, c.Next, from)
		all, err := record.ParseAll(record.V2, c.Frames)
		require.NoError(t, err)
		for _, f := range all {
			records, err := f.Records()
			require.NoError(t, err)
			for _, r := range records {
				got = append(got, r.Offset)
			}
		}
		from = c.Next
		c.Free()
	}
	assert.LessOrEqual(t, reads, 3)
	require.NotEmpty(t, got)
	assert.EqualValues(t, 99, got[len(got)-1])

	c, err := l.ReadFrames(0, 4, 1<<20) // offsets 0 to 3 hold only empty batches, but the consumer must still advance past them
	require.NoError(t, err)
	assert.EqualValues(t, 4, c.Next)
	replica, err := l.ReadChunk(0, limit, 1<<20)
	require.NoError(t, err)
	assert.Zero(t, replica.Base, "a follower also copies empty batches")
}

// A tombstone first compacted while the clock was far ahead expires normally once the clock is corrected.
func TestTombstoneExpiresAfterClockCorrection(t *testing.T) {
	now := baseTime.AddDate(70, 0, 0)
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 300, Now: func() time.Time { return now }})
	_, err := l.Append(record.Record{Key: []byte("k")})
	require.NoError(t, err)
	compact := func() (present bool) {
		for i := range 2 {
			_, err := l.Append(record.Record{Key: fmt.Append(nil, i), Value: make([]byte, 250)})
			require.NoError(t, err)
		}
		_, err := l.CompactEligible(24*time.Hour, 0, l.EndOffset())
		require.NoError(t, err)
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			present = present || string(r.Key) == "k"
		}
		return present
	}
	require.True(t, compact())
	now = baseTime
	for range 24 {
		require.True(t, compact())
		now = now.Add(time.Hour)
	}
	now = now.Add(time.Hour)
	assert.False(t, compact())
}
