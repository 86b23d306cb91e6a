package commitlog_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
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
