package commitlog_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Multi-pass compaction with a small offset map gives the same result as a single pass.
func TestCompactionInBoundedMemory(t *testing.T) {
	compacted := func(bytes int64) (left []record.Record, done commitlog.Compacted) {
		now := baseTime
		l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 3000, CompactionBytes: bytes, Now: func() time.Time { return now }})
		random := rand.New(rand.NewPCG(3, 4))
		for i := range 2000 {
			r := record.Record{Key: fmt.Appendf(nil, "key %d", random.IntN(700)), Value: value(i)}
			if random.IntN(4) == 0 {
				r.Value = nil
			}
			if random.IntN(50) == 0 {
				r.Key = nil
			}
			_, err := l.Append(r)
			require.NoError(t, err)
		}
		for range 2 { // the second run removes the expired tombstones
			c, err := l.Compact(time.Hour)
			require.NoError(t, err)
			done.Removed += c.Removed
			assert.Equal(t, c.Before > c.After, c.Segments > 0)
			now = now.Add(2 * time.Hour)
		}
		require.NoError(t, l.Verify())
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			left = append(left, r.Clone())
		}
		return left, done
	}
	want, removed := compacted(0)
	assert.Less(t, len(want), 800)
	got, also := compacted(1) // a 1-byte memory limit gives the smallest offset map, which holds 48 keys
	assert.Equal(t, want, got)
	assert.Equal(t, removed, also)
}

// A compaction that runs out of disk space removes its temporary file and leaves the log usable.
func TestCompactionOnAFullDisk(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 300, Now: tickingClock()}
	l := open(t, "log", opt)
	put := func(n int) {
		for range n {
			_, err := l.Append(record.Record{Key: []byte("k"), Value: make([]byte, 100)})
			require.NoError(t, err)
		}
	}
	unfinished := func(m *vfs.Mem) (out []string) {
		for _, name := range m.Files("log") {
			if strings.HasSuffix(name, vfs.TempSuffix) {
				out = append(out, name)
			}
		}
		return out
	}
	put(9)
	var killed *vfs.Mem
	for _, kind := range []vfs.OpKind{vfs.OpCreate, vfs.OpWrite, vfs.OpSync} {
		m.Inject(func(op vfs.Op) error {
			if op.Kind == kind && strings.HasSuffix(op.Name, ".log"+vfs.TempSuffix) {
				return syscall.ENOSPC
			}
			return nil
		})
		// Simulate a process kill right after compaction creates its temporary file.
		m.After = func(op vfs.Op) {
			m.After = nil
			if killed == nil {
				killed = m.Kill()
			}
		}
		_, err := l.Compact(time.Hour)
		require.ErrorIs(t, err, syscall.ENOSPC)
		assert.Empty(t, unfinished(m))
		put(1)
	}
	m.Inject(nil)
	done, err := l.Compact(time.Hour)
	require.NoError(t, err)
	assert.Positive(t, done.Removed)
	require.NoError(t, l.Verify())

	require.NoError(t, vfs.WriteNew(killed, "log/00000000000000000000.log.tmp", make([]byte, 200)))
	opt.FS = killed
	l = open(t, "log", opt)
	assert.Empty(t, unfinished(killed), "Open removes a killed process's temporary files")
	assert.Equal(t, 1, l.Recovery().Leftovers)
}

// A tombstone stays until the pass that maps its key, even if it has expired. The deleted value would otherwise return.
func TestTombstoneOutlivesItsValueInEveryPass(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), CompactionBytes: 1}) // the offset map holds 48 keys
	records := []record.Record{keyed("deleted", "v")}
	for i := range 200 {
		records = append(records, keyed(fmt.Sprint(i), "v"))
	}
	_, err := l.Append(append(records, record.Record{Key: []byte("deleted")})...)
	require.NoError(t, err)
	_, err = l.Roll(0)
	require.NoError(t, err)
	_, err = l.Compact(0)
	require.NoError(t, err)
	assert.NotContains(t, readValues(t, l), int64(0))
}

// The keys of a transaction that was open during one compaction are compacted by the next.
func TestCompactionReturnsToAnOpenTransaction(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), Now: tickingClock()})
	compact := func() {
		_, err := l.Roll(0)
		require.NoError(t, err)
		_, err = l.CompactEligible(time.Hour, 0, l.EndOffset())
		require.NoError(t, err)
	}
	_, err := l.Append(keyed("k", "old"))
	require.NoError(t, err)
	appendTransactional(t, l, 7, keyed("k", "new"))
	compact()
	require.Equal(t, "old", readValues(t, l)[0])
	appendMarker(t, l, 7, true)
	compact()
	assert.NotContains(t, readValues(t, l), int64(0))
}
