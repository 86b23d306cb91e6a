package commitlog_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/vfs"
)

func TestReadsOutOfRangeNameTheBounds(t *testing.T) {
	l := open(t, t.TempDir(), commitlog.Options{})
	appendN(t, l, 3)
	for _, offset := range []int64{-1, 3, 4, 1 << 40} {
		_, err := l.Read(offset)
		var oor *commitlog.OffsetOutOfRangeError
		require.ErrorAs(t, err, &oor)
		assert.Equal(t, commitlog.OffsetOutOfRangeError{Offset: offset, Start: 0, End: 3}, *oor)
	}
	_, err := l.NewReader(4)
	var oor *commitlog.OffsetOutOfRangeError
	require.ErrorAs(t, err, &oor)
	r, err := l.NewReader(3)
	require.NoError(t, err, "a reader may start at the log end offset")
	_, err = r.Next()
	require.ErrorIs(t, err, io.EOF)
	appendN(t, l, 1)
	f, err := r.Next()
	require.NoError(t, err, "the reader resumes after an append")
	require.Equal(t, int64(3), f.BaseOffset)
}

func TestOffsetForTime(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		l := open(t, t.TempDir(), commitlog.Options{Format: f, SegmentBytes: 500, IndexBytes: 100})
		for i := range 50 { // the record at offset i gets a timestamp of i+1 seconds
			_, err := l.Append(record.Record{Value: value(i), Timestamp: baseTime.Add(time.Duration(i+1) * time.Second)})
			require.NoError(t, err)
		}
		for _, c := range []struct {
			at   time.Duration
			want int64
		}{{-time.Hour, 0}, {1, 0}, {time.Second, 0}, {1500 * time.Millisecond, 1}, {30 * time.Second, 29}, {50 * time.Second, 49}, {51 * time.Second, 50}} {
			got, err := l.OffsetForTime(baseTime.Add(c.at).UnixNano())
			require.NoError(t, err)
			assert.Equal(t, c.want, got, c.at)
		}
	})
}

func TestWaitWakesOnAppend(t *testing.T) {
	l := open(t, t.TempDir(), commitlog.Options{})
	done := make(chan error, 1)
	go func() { done <- l.Wait(context.Background(), 1) }()
	appendN(t, l, 2)
	require.NoError(t, <-done)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	require.ErrorIs(t, l.Wait(ctx, 2), context.Canceled)
}

// ReadFrames detects every flipped bit, even in a batch's base offset and leader epoch, which the checksum does not
// cover.
func TestReadFramesDetectsEveryFlippedBit(t *testing.T) {
	const segment = "log/00000000000000000000.log"
	disk := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 1000, IndexBytes: 100})
	for range 3 {
		_, err := l.Append(batchOf(3, "v")...)
		require.NoError(t, err)
	}
	intact, err := l.ReadFrames(0, 9, 1000)
	require.NoError(t, err)
	for bit := range 8 * len(intact.Frames) {
		flip := func(b []byte) []byte { b[bit/8] ^= 1 << (bit % 8); return b }
		disk.Edit(segment, flip)
		var c commitlog.Chunk
		for err = nil; err == nil && c.Next < 9; {
			c, err = l.ReadFrames(c.Next, 9, 1000)
			require.Contains(t, string(intact.Frames), string(c.Frames), "bit %d", bit)
		}
		require.ErrorAs(t, err, new(*commitlog.CorruptionError), "bit %d", bit)
		disk.Edit(segment, flip)
	}
}

// longLog creates a log of 3,000 records of 1 KiB, which takes a scan many reads.
func longLog(t *testing.T, dir string, format record.Format) *commitlog.Log {
	l, err := commitlog.Open(dir, commitlog.Options{Format: format, Sync: commitlog.SyncOS})
	require.NoError(t, err)
	var batch []record.Record
	for i := range int64(3000) {
		if batch = append(batch, record.Record{Value: longValue(i)}); len(batch) == 100 {
			_, err := l.Append(batch...)
			require.NoError(t, err)
			batch = nil
		}
	}
	return l
}

func longValue(i int64) []byte { return bytes.Repeat(fmt.Appendf(nil, "%08d", i), 128) }

// Modifying a record's bytes does not affect concurrent or later readers.
func TestModifiedRecordsDoNotAffectOtherReaders(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1, record.V2} {
		l := longLog(t, t.TempDir(), format)
		for range 2 {
			beside, stop := iter.Pull2(l.Records(0))
			next := int64(0)
			for r, err := range l.Records(0) {
				require.NoError(t, err)
				require.Equal(t, longValue(next), r.Value)
				if next%3 == 0 {
					clear(r.Value)
				}
				other, err, _ := beside()
				require.NoError(t, err)
				require.Equal(t, longValue(next), other.Value)
				clear(other.Value)
				if next%500 == 0 {
					again, err := l.Read(next)
					require.NoError(t, err)
					require.Equal(t, longValue(next), again.Value)
				}
				next++
			}
			stop()
			require.EqualValues(t, 3000, next)
		}
		require.NoError(t, l.Verify())
		require.NoError(t, l.Close())
	}
}

// Truncation does not invalidate the batch that a reader is iterating over.
func TestTruncationUnderAReader(t *testing.T) {
	for _, edge := range []int64{0, 900, 2000, 2900} {
		l := longLog(t, t.TempDir(), record.V2)
		next := int64(0)
		var failed error
		for r, err := range l.Records(0) {
			if err != nil {
				failed = err
				break
			}
			if next == 2000 {
				_, err := l.Truncate(edge + 1) // rounds down to the batch boundary
				require.NoError(t, err)
				_, err = l.Append(record.Record{Value: make([]byte, 1<<20)})
				require.NoError(t, err)
			}
			if next == 2900 {
				require.Len(t, r.Value, 1<<20, "the record appended after the truncation")
				break
			}
			require.Equal(t, longValue(next), r.Value, "truncated at %d", edge)
			next++
		}
		if edge <= 2000 {
			assert.ErrorAs(t, failed, new(*commitlog.OffsetOutOfRangeError))
		}
		assert.Equal(t, max(edge, 2100), next)
		require.NoError(t, l.Close())
	}
}

// Close does not invalidate the record that a reader holds.
func TestCloseUnderAReader(t *testing.T) {
	l := longLog(t, t.TempDir(), record.V2)
	next := int64(0)
	var failed error
	for r, err := range l.Records(0) {
		if err != nil {
			failed = err
			break
		}
		if next == 1000 {
			require.NoError(t, l.Close())
		}
		require.Equal(t, longValue(next), r.Value)
		next++
	}
	assert.ErrorIs(t, failed, commitlog.ErrClosed)
}

// External truncation of a segment is reported as corruption and does not crash the process.
func TestExternalTruncationUnderAReader(t *testing.T) {
	dir := t.TempDir()
	l := longLog(t, dir, record.V2)
	defer l.Close()
	next := int64(0)
	var failed error
	for r, err := range l.Records(0) {
		if err != nil {
			failed = err
			break
		}
		require.Equal(t, next, r.Offset)
		next++
		if next == 1000 {
			require.NoError(t, os.Truncate(filepath.Join(dir, fmt.Sprintf("%020d.log", 0)), 1100<<10))
		}
	}
	require.ErrorAs(t, failed, new(*commitlog.CorruptionError))
	assert.Greater(t, next, int64(999))

	assert.PanicsWithValue(t, "the reader's own", func() {
		for range l.Records(0) {
			panic("the reader's own")
		}
	})
}

func TestCollectedRecordsOutliveTheLog(t *testing.T) {
	for _, codec := range []record.Compression{record.None, record.Gzip} {
		l, err := commitlog.Open(t.TempDir(), commitlog.Options{Compression: codec, Sync: commitlog.SyncOS})
		require.NoError(t, err)
		for i := range int64(200) {
			v := longValue(i)
			_, err := l.Append(record.Record{Key: v, Value: v, Headers: []record.Header{{Key: "id", Value: v}}})
			require.NoError(t, err)
		}

		var kept []record.Record
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			kept = append(kept, r)
		}
		require.NoError(t, l.Close())

		require.Len(t, kept, 200)
		for i, r := range kept {
			v := longValue(int64(i))
			require.Equal(t, [][]byte{v, v, v}, [][]byte{r.Key, r.Value, r.Headers[0].Value})
		}
		assert.ErrorIs(t, l.Verify(), commitlog.ErrClosed)
		_, err = l.OffsetForTime(0)
		assert.ErrorIs(t, err, commitlog.ErrClosed)
	}
}

func TestAppendDoesNotExtendRecords(t *testing.T) {
	l, err := commitlog.Open("log", commitlog.Options{FS: vfs.NewMem()})
	require.NoError(t, err)
	defer l.Close()
	_, err = l.Append(make([]record.Record, 3)...)
	require.NoError(t, err)

	for r, err := range l.Records(0) {
		require.NoError(t, err)
		require.Less(t, r.Offset, int64(3))
		_, err = l.Append(r)
		require.NoError(t, err)
	}
	assert.EqualValues(t, 6, l.EndOffset())
}

func TestRecordsRepeatsNoOffsetAfterATruncation(t *testing.T) {
	for to := range int64(4) {
		l := open(t, t.TempDir(), commitlog.Options{})
		appendN(t, l, 5)

		var offsets []int64
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			offsets = append(offsets, r.Offset)
			if len(offsets) == 3 {
				_, err = l.Truncate(to)
				require.NoError(t, err)
				_, err = l.Append(make([]record.Record, 8)...)
				require.NoError(t, err)
			}
		}
		assert.Equal(t, []int64{0, 1, 2, 3, 4}, offsets, "truncated to %d", to)
	}
}
