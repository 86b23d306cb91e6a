package commitlog_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func TestChunks(t *testing.T) {
	leader := openIn(t, vfs.NewMem(), commitlog.Options{})
	require.NoError(t, leader.StartEpoch(1))
	appendN(t, leader, 10)
	sums, err := leader.FrameDigests(0, 100)
	require.NoError(t, err)
	require.Len(t, sums, 10)
	c, err := leader.ReadChunk(3, 100, 1)
	require.NoError(t, err)
	assert.Equal(t, []any{int64(3), int64(4)}, []any{c.Base, c.Next}, "at least one frame")
	c, err = leader.ReadChunk(3, 7, 1<<20)
	require.NoError(t, err)
	assert.Equal(t, []any{int64(3), int64(7)}, []any{c.Base, c.Next}, "stops at the limit")
	require.NoError(t, leader.StartEpoch(2))
	appendN(t, leader, 2)
	c, err = leader.ReadChunk(8, 100, 1<<20)
	require.NoError(t, err)
	assert.Equal(t, []any{int64(8), int64(10), int32(1)}, []any{c.Base, c.Next, c.Epoch}, "ReadChunk stops at an epoch change")
	c, err = leader.ReadFrames(8, 100, 1<<20)
	require.NoError(t, err)
	assert.Equal(t, []any{int64(8), int64(12)}, []any{c.Base, c.Next}, "ReadFrames spans epochs")
	_, err = leader.Truncate(10)
	require.NoError(t, err)
	c, err = leader.ReadChunk(10, 100, 1)
	require.NoError(t, err)
	assert.Equal(t, commitlog.Chunk{Base: 10, Next: 10, Epoch: 1}, c, "nothing at the log end")
	_, err = leader.ReadChunk(11, 100, 1)
	var oor *commitlog.OffsetOutOfRangeError
	require.ErrorAs(t, err, &oor)
}

func TestReadFramesSkipsARemovedTail(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 300})
	for _, keys := range []string{"abcde", "bde", "f"} {
		var batch []record.Record
		for key := range strings.SplitSeq(keys, "") {
			batch = append(batch, record.Record{Key: []byte(key), Value: make([]byte, 100)})
		}
		_, err := l.Append(batch...)
		require.NoError(t, err)
	}
	_, err := l.Compact(time.Hour)
	require.NoError(t, err)

	// The first batch spans offsets 0 to 4, and has kept 0 and 2.
	for from, base := range map[int64]int64{0: 0, 1: 0, 2: 0, 3: 5, 4: 5} {
		c, err := l.ReadFrames(from, l.EndOffset(), 1)
		require.NoError(t, err)
		assert.Equal(t, base, c.Base, "from %d", from)

		c, err = l.ReadFrames(from, 5, 1)
		require.NoError(t, err)
		assert.EqualValues(t, 5, c.Next, "from %d, a consumer advances to the limit", from)

		c, err = l.ReadChunk(from, l.EndOffset(), 1)
		require.NoError(t, err)
		assert.Zero(t, c.Base, "from %d, a follower gets the whole batch", from)
	}
}
