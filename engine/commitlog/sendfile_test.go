package commitlog_test

import (
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

// readSection reads the frames of a chunk returned by LocateFrames from the segment file.
func readSection(t *testing.T, c commitlog.Chunk) []byte {
	t.Helper()
	defer c.Free()
	s := c.Section()
	require.NotNil(t, s)
	defer s.Close()
	b := make([]byte, c.Unread())
	_, err := io.ReadFull(s, b)
	require.NoError(t, err)
	return b
}

// LocateFrames returns complete frames that start at the offset and respect the offset and size limits.
func TestLocateFramesRespectsBounds(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("sendfile is used only on Linux")
	}
	dir, rng := t.TempDir(), rand.New(rand.NewPCG(7, 8))
	opt := commitlog.Options{SegmentBytes: 300_000}
	l := open(t, dir, opt)
	var begins []int64
	for range 300 {
		rs := make([]record.Record, 1+rng.IntN(3))
		for i := range rs {
			rs[i].Value = make([]byte, rng.IntN(1+[]int{100, 6000, 40_000}[rng.IntN(3)]))
		}
		at, err := l.Append(rs...)
		require.NoError(t, err)
		begins = append(begins, at.BaseOffset)
	}
	check := func() (found int) {
		for range 2000 {
			from := begins[rng.IntN(len(begins))]
			limit, maxBytes := from+rng.Int64N(l.EndOffset()-from+2), 1+rng.IntN(400_000)
			c, ok := l.LocateFrames(from, limit, 1, maxBytes)
			if !ok {
				continue
			}
			found++
			next := c.Next
			frames, err := record.ParseAll(record.V2, readSection(t, c))
			require.NoError(t, err)
			size := 0
			for i, f := range frames {
				if i == 0 {
					assert.Equal(t, from, f.BaseOffset)
				}
				size += len(f.Bytes)
			}
			assert.Equal(t, next, frames[len(frames)-1].NextOffset())
			assert.LessOrEqual(t, next, limit)
			assert.LessOrEqual(t, size, maxBytes)
		}
		return found
	}
	assert.Greater(t, check(), 500)

	// After the log is reopened, batches are not eligible for sendfile until an ordinary read has verified their
	// checksums.
	require.NoError(t, l.Close())
	l = open(t, dir, opt)
	assert.Zero(t, check())
	for at := int64(0); at < l.EndOffset(); {
		c, err := l.ReadFrames(at, l.EndOffset(), 50_000)
		require.NoError(t, err)
		at = c.Next
	}
	assert.Greater(t, check(), 500)
}

// The sendfile path does not notice bytes that were corrupted on disk after the append. The receiver's checksum and
// Log.Verify must both detect them.
func TestCorruptionInLocatedFramesIsDetectable(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("sendfile is used only on Linux")
	}
	dir := t.TempDir()
	l := open(t, dir, commitlog.Options{})
	_, err := l.Append(record.Record{Value: make([]byte, 10_000)})
	require.NoError(t, err)
	read := func() error {
		c, ok := l.LocateFrames(0, 1, 1, 1<<20)
		require.True(t, ok)
		_, err := record.ParseAll(record.V2, readSection(t, c))
		return err
	}
	require.NoError(t, read())
	f, err := os.OpenFile(filepath.Join(dir, commitlog.SegmentName(0)+".log"), os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte{1}, 5000)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	var frameErr *record.FrameError
	require.ErrorAs(t, read(), &frameErr)
	var corrupt *commitlog.CorruptionError
	require.ErrorAs(t, l.Verify(), &corrupt)
}
