package commitlog_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// readHookFS calls hook before each read of a segment.
type readHookFS struct {
	vfs.FS
	hook func()
}

type readHookFile struct {
	vfs.File
	fs *readHookFS
}

func (h *readHookFS) wrap(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := open(name)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return readHookFile{f, h}, nil
}

func (h *readHookFS) Open(name string) (vfs.File, error)   { return h.wrap(name, h.FS.Open) }
func (h *readHookFS) Create(name string) (vfs.File, error) { return h.wrap(name, h.FS.Create) }

func (f readHookFile) ReadAt(b []byte, at int64) (int, error) {
	if f.fs.hook != nil {
		f.fs.hook()
	}
	return f.File.ReadAt(b, at)
}

// appendOverwrites appends n records whose values are their offsets. Every third record has a unique key, and the rest
// share one.
func appendOverwrites(t *testing.T, l *commitlog.Log, n int) {
	for range n {
		key, offset := "shared", fmt.Sprint(l.EndOffset())
		if l.EndOffset()%3 == 0 {
			key = offset
		}
		_, err := l.Append(keyed(key, offset))
		require.NoError(t, err)
	}
}

func compactRipe(t *testing.T, l *commitlog.Log) commitlog.Compacted {
	done, err := l.CompactEligible(time.Hour, 0, l.EndOffset())
	require.NoError(t, err)
	return done
}

// The log can be modified while it is being compacted. Each iteration makes the change from inside a different read or
// fsync of the compaction, so the test deadlocks if compaction holds the log's write lock there.
func TestLogChangesDuringCompaction(t *testing.T) {
	for name, change := range map[string]func(*commitlog.Log) error{
		"append":   func(*commitlog.Log) error { return nil },
		"truncate": func(l *commitlog.Log) error { _, err := l.Truncate(6); return err },
		"delete":   func(l *commitlog.Log) error { return l.AdvanceLogStart(9) },
		"reset":    func(l *commitlog.Log) error { return l.Reset(2) },
	} {
		for step := 1; ; step++ {
			disk := vfs.NewMem()
			fsys := &readHookFS{FS: disk}
			l := open(t, "log", commitlog.Options{FS: fsys, SegmentBytes: 320})
			appendOverwrites(t, l, 18)
			seen := 0
			fsys.hook = func() {
				seen++
				if seen == step {
					require.NoError(t, change(l))
					appendOverwrites(t, l, 6)
				}
			}
			disk.After = func(op vfs.Op) {
				if op.Kind == vfs.OpSync && strings.HasSuffix(op.Name, ".log"+vfs.TempSuffix) {
					fsys.hook()
				}
			}
			compactRipe(t, l)
			if seen < step {
				require.Greater(t, step, 12)
				fsys.hook = nil
				break
			}
			l = open(t, "log", commitlog.Options{FS: disk.LosePower(), SegmentBytes: 320, Verify: true})
			_, err := l.Roll(0)
			require.NoError(t, err)
			compactRipe(t, l)
			var want []int64
			for at, end := l.StartOffset(), l.EndOffset(); at < end; at++ {
				if at%3 == 0 || at == end-1 || at == end-2 && (end-1)%3 == 0 {
					want = append(want, at)
				}
			}
			require.Equal(t, want, offsets(t, l), "%s at step %d", name, step)
		}
	}
}

func TestTruncatedRecordSupersedesNothing(t *testing.T) {
	disk := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 100})
	appendOverwrites(t, l, 4) // one record per segment; offset 2 supersedes offset 1
	disk.After = func(op vfs.Op) {
		if strings.HasSuffix(op.Name, ".log"+vfs.TempSuffix) {
			disk.After = nil
			_, err := l.Truncate(2)
			require.NoError(t, err)
		}
	}
	compactRipe(t, l)
	assert.Equal(t, []int64{0, 1}, offsets(t, l))
}

// Power fails after each directory fsync of a multi-pass compaction. Compacting the recovered log must give the same
// result as the uninterrupted run.
func TestInterruptedCompactionResumes(t *testing.T) {
	disk := vfs.NewMem()
	opt := commitlog.Options{FS: disk, SegmentBytes: 1000, CompactionBytes: 1}
	l := open(t, "log", opt)
	for i := range 40 {
		_, err := l.Append(keyed(fmt.Sprint("a", i%30), "v"), keyed(fmt.Sprint("b", i), "v"), record.Record{Key: fmt.Append(nil, "b", i/2)},
			keyed(fmt.Sprint("c", i), "v"))
		require.NoError(t, err)
	}
	var crashes []*vfs.Mem
	disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpSyncDir {
			crashes = append(crashes, disk.LosePower())
		}
	}
	compact := func(l *commitlog.Log) []int64 {
		_, err := l.CompactEligible(0, 0, l.EndOffset())
		require.NoError(t, err)
		return offsets(t, l)
	}
	want := compact(l)
	require.Greater(t, len(crashes), 10)
	for i, crashed := range crashes {
		opt.FS = crashed
		require.Equal(t, want, compact(open(t, "log", opt)), "crash %d", i)
	}
}

func TestVerifyDuringCompaction(t *testing.T) {
	fsys := &readHookFS{FS: vfs.NewMem()}
	l := open(t, "log", commitlog.Options{FS: fsys, SegmentBytes: 320})
	appendOverwrites(t, l, 18)
	fsys.hook = func() {
		fsys.hook = nil
		assert.Positive(t, compactRipe(t, l).Segments)
	}
	require.NoError(t, l.Verify())
}

func TestCleanLogIsNotReadAfterRestart(t *testing.T) {
	now, fsys := baseTime, &readHookFS{FS: vfs.NewMem()}
	opt := commitlog.Options{FS: fsys, SegmentBytes: 320, Now: func() time.Time { return now }}
	l := open(t, "log", opt)
	_, err := l.Append(record.Record{Key: []byte("deleted")})
	require.NoError(t, err)
	appendOverwrites(t, l, 18)
	compactRipe(t, l)
	require.NoError(t, l.Close())
	l = open(t, "log", opt)
	reads := 0
	fsys.hook = func() { reads++ }
	compactRipe(t, l)
	assert.Zero(t, reads)
	now = now.Add(2 * time.Hour)
	assert.Equal(t, 1, compactRipe(t, l).Removed, "the tombstone still expires")

	_, err = l.Truncate(3)
	require.NoError(t, err)
	appendOverwrites(t, l, 9)
	assert.Positive(t, compactRipe(t, l).Removed, "offsets that were truncated are no longer clean")
}

// The log reports an aborted transaction for as long as its abort marker exists. The first compaction removes only the
// records, and the second removes the marker.
func TestAbortedTransactionIsForgottenWithItsMarker(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 320})
	appendTransactional(t, l, 1, keyed("k", "aborted"))
	appendMarker(t, l, 1, false)
	appendOverwrites(t, l, 6)
	for _, want := range []int{1, 0} {
		_, err := l.CompactEligible(0, 0, l.EndOffset())
		require.NoError(t, err)
		aborted, err := l.Aborted(0, l.EndOffset())
		require.NoError(t, err)
		assert.Len(t, aborted, want)
	}
}

// checkTransactionFlags asserts that no plain batch of a producer lies inside its transaction, which Apache Kafka rejects,
// and that every transaction still has its marker.
func checkTransactionFlags(t *testing.T, l *commitlog.Log) {
	t.Helper()
	inTransaction := map[int64]bool{}
	for _, f := range readFrames(t, l) {
		switch {
		case f.Attributes.Control():
			delete(inTransaction, f.ProducerID)
		case f.Attributes.Transactional():
			inTransaction[f.ProducerID] = true
		default:
			require.False(t, inTransaction[f.ProducerID], "a plain batch inside a transaction, at offset %d", f.BaseOffset)
		}
	}
	require.Empty(t, inTransaction, "transactions without a marker")
}

// Random transactions are compacted in random segments, in one pass or several.
func TestEmptyBatchesKeepTransactionsWellFormed(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 100 + random.Int64N(400), CompactionBytes: 1 << (20 * random.IntN(2))})
		for range 12 {
			for range 1 + random.IntN(8) {
				appendTransactional(t, l, 1+random.Int64N(2), keyed(fmt.Sprint(random.IntN(20)), "v"))
			}
			appendMarker(t, l, 1, random.IntN(4) > 0)
			appendMarker(t, l, 2, random.IntN(4) > 0)
			for range random.IntN(6) {
				_, err := l.Append(keyed(fmt.Sprint(random.IntN(20)), "v"))
				require.NoError(t, err)
			}
			_, err := l.CompactEligible(0, 0, l.EndOffset())
			require.NoError(t, err)
			checkTransactionFlags(t, l)
		}
	}
}

// Compaction corrects the flag of an empty batch, even in a segment that has nothing to remove.
func TestEmptyBatchesOfOtherWritersAreReflagged(t *testing.T) {
	batch := func(offset int64, transactional bool, records ...record.Record) []byte {
		frame, err := record.V2.AppendFrames(nil, records, record.Encoding{
			KeepOffsets: len(records) == 0, BaseOffset: offset, LastOffset: offset, Timestamp: baseTime, Transactional: transactional,
			Producer: &record.Producer{ID: 1, BaseSequence: int32(offset)},
		})
		require.NoError(t, err)
		return frame
	}
	for name, batches := range map[string][][]byte{
		"release 1.2 cleared the flag after a kept record": {batch(0, true, keyed("a", "v")), batch(1, false)},
		"Kafka kept the flag of an emptied transaction":    {batch(0, true), batch(1, true)},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			marker, err := record.Marker{ProducerID: 1, Commit: true}.AppendFrame(nil, baseTime)
			require.NoError(t, err)
			record.V2.Assign(marker, 2, 0)
			require.NoError(t, disk.MkdirAll("log"))
			for i, data := range append(batches, marker, nil) {
				require.NoError(t, vfs.WriteFileAtomic(disk, fmt.Sprintf("log/%020d.log", i), data))
			}
			require.NoError(t, commitlog.Adopt(disk, "log", 0, 0))
			l := open(t, "log", commitlog.Options{FS: disk})
			_, err = l.Compact(0)
			require.NoError(t, err)
			checkTransactionFlags(t, l)
		})
	}
}

func TestProducerHeadersDoNotAccumulate(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 1000})
	for i := range int32(100) {
		batch, err := record.V2.AppendFrames(nil, []record.Record{keyed("k", "v")}, record.Encoding{
			Timestamp: baseTime, Producer: &record.Producer{ID: 1, BaseSequence: i},
		})
		require.NoError(t, err)
		_, err = l.AppendBatch(batch)
		require.NoError(t, err)
		_, err = l.Append(keyed("k", "newer"))
		require.NoError(t, err)
		compactRipe(t, l)
	}
	_, err := l.Roll(0)
	require.NoError(t, err)
	compactRipe(t, l)
	headers := 0
	for _, f := range readFrames(t, l) {
		if f.Count == 0 && f.ProducerID == 1 {
			headers++
		}
	}
	assert.Equal(t, 5, headers)
}

// BenchmarkAppendDuringCompaction reports the slowest fsynced append while every segment of a log is rewritten.
func BenchmarkAppendDuringCompaction(b *testing.B) {
	for _, keys := range []int{500_000, 5_000_000} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			var slowest time.Duration
			for b.Loop() {
				b.StopTimer()
				l := open(b, b.TempDir(), commitlog.Options{})
				batch, payload := make([]record.Record, 5000), make([]byte, 100)
				for i := 0; i < keys+keys/10; i += len(batch) {
					for k := range batch {
						key := i + k
						if key >= keys {
							key = (key - keys) * 10
						}
						batch[k] = record.Record{Key: fmt.Append(nil, key), Value: payload}
					}
					_, err := l.Append(batch...)
					require.NoError(b, err)
				}
				_, err := l.Roll(0)
				require.NoError(b, err)
				b.StartTimer()
				var done atomic.Bool
				go func() {
					defer done.Store(true)
					c, err := l.CompactEligible(time.Hour, 0, l.EndOffset())
					assert.NoError(b, err)
					assert.Equal(b, keys/10, c.Removed)
				}()
				for !done.Load() {
					began := time.Now()
					_, err := l.Append(keyed("k", "v"))
					require.NoError(b, err)
					slowest = max(slowest, time.Since(began))
				}
			}
			b.ReportMetric(slowest.Seconds()*1000, "slowest-append-ms")
		})
	}
}

// Compaction reuses its buffers, which must not mix up the surviving records of a batch.
func TestRewrittenBatchesKeepTheirContent(t *testing.T) {
	for _, codec := range []record.Compression{record.None, record.Gzip} {
		l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), Compression: codec})
		newRecord := func(i int) record.Record {
			return record.Record{Key: value(i / 2), Value: value(i), Headers: []record.Header{{Key: string(value(i)), Value: value(-i)}}}
		}
		for i := 0; i < 12; i += 4 {
			_, err := l.Append(newRecord(i), newRecord(i+1), newRecord(i+2), newRecord(i+3))
			require.NoError(t, err)
		}
		_, err := l.Roll(0)
		require.NoError(t, err)
		_, err = l.Compact(0)
		require.NoError(t, err)
		next := 1
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			require.Equal(t, newRecord(next), record.Record{Key: r.Key, Value: r.Value, Headers: r.Headers})
			next += 2
		}
		require.Equal(t, 13, next)
	}
}
