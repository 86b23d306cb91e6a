package commitlog_test

import (
	"bytes"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

// longLog creates a log of 3,000 records of 1 KiB, large enough for a scan to switch to mmap.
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

// External truncation of a mapped segment is reported as corruption and does not crash the process.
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
