package commitlog_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// segmentFiles returns the paths of the segments in the directory "log".
func segmentFiles(disk *vfs.Mem) []string {
	return slices.DeleteFunc(disk.Files("log"), func(name string) bool {
		return !strings.HasSuffix(name, ".log")
	})
}

func segmentFile(base int64) string { return "log/" + commitlog.SegmentName(base) + ".log" }

// addSegment appends each record as a batch, and rolls.
func (l *clockedLog) addSegment(records ...record.Record) {
	for _, r := range records {
		_, err := l.Append(r)
		require.NoError(l.t, err)
	}
	l.roll()
}

func (l *clockedLog) roll() {
	_, err := l.Roll(0)
	require.NoError(l.t, err)
}

// addDistinct adds n segments, each with one new key.
func (l *clockedLog) addDistinct(n int) {
	for range n {
		l.addSegment(keyed(fmt.Sprint(l.EndOffset()), "v"))
	}
}

// compact compacts as a broker does, and keeps tombstones for an hour.
func (l *clockedLog) compact() commitlog.Compacted {
	done, err := l.CompactEligible(time.Hour, 0, l.EndOffset())
	require.NoError(l.t, err)
	return done
}

// afterFirst calls f once, after the first operation of a kind on a file with the given suffix.
func afterFirst(disk *vfs.Mem, kind vfs.OpKind, suffix string, f func()) {
	disk.After = func(op vfs.Op) {
		if op.Kind == kind && strings.HasSuffix(op.Name, suffix) {
			disk.After = nil
			f()
		}
	}
}

func TestSegmentsFollowLiveData(t *testing.T) {
	for _, format := range []record.Format{record.V1, record.V2} {
		for _, segmentBytes := range []int64{1, 1024, 0} {
			t.Run(fmt.Sprintf("format%d/%d", format.Version(), segmentBytes), func(t *testing.T) {
				n := 200
				if testmode.Exhaustive && format == record.V2 {
					n = 5005
				}
				l := openClocked(t, commitlog.Options{Format: format, SegmentBytes: segmentBytes})
				want := map[int64]string{}
				for i := range n {
					l.addSegment(keyed(fmt.Sprint(i%10), fmt.Sprint(i)))
					want[int64(i)] = fmt.Sprint(i)
					delete(want, int64(i-10))
				}

				done := l.compact()
				assert.Len(t, segmentFiles(l.disk), 2)
				assert.Equal(t, n-1, done.Merged)
				assert.Equal(t, l.Bytes(), done.After)
				assert.Less(t, l.Bytes(), int64(1000))
				assert.Zero(t, l.compact(), "nothing is left to do")

				l.reopen(true)
				assert.Equal(t, want, readValues(t, l.Log))
				assert.NoError(t, l.Verify())
			})
		}
	}
}

func TestCompactedSegmentsAreMergedWithoutNewRecords(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	for range 20 {
		l.addDistinct(1)
		l.advance(time.Hour)
	}
	require.Zero(t, l.compact().Merged, "each segment is in another span")

	l.reopen(false)
	l.SetMergeSpan(0)
	assert.Equal(t, 19, l.compact().Merged)
	assert.Len(t, readValues(t, l.Log), 20)
}

func TestMergeLimits(t *testing.T) {
	sized := func(key string, n int) record.Record { return keyed(key, strings.Repeat("v", n)) }

	t.Run("segment bytes", func(t *testing.T) {
		l := openClocked(t, commitlog.Options{SegmentBytes: 10_000})
		for i := range 9 {
			l.addSegment(sized(fmt.Sprint(i), 3000))
		}
		l.compact()
		want := []string{segmentFile(0), segmentFile(3), segmentFile(6), segmentFile(9)}
		assert.Equal(t, want, segmentFiles(l.disk))
	})

	t.Run("a large segment is not copied for a small one", func(t *testing.T) {
		l := openClocked(t, commitlog.Options{})
		l.addSegment(sized("a", 600_000), sized("b", 600_000))
		l.addDistinct(5)
		l.compact()
		assert.Equal(t, []string{segmentFile(0), segmentFile(2), segmentFile(7)}, segmentFiles(l.disk))

		l.addSegment(sized("c", 700_000), sized("d", 700_000))
		l.compact()
		assert.Len(t, segmentFiles(l.disk), 2)
	})

	t.Run("segments that are not ripe", func(t *testing.T) {
		l := openClocked(t, commitlog.Options{})
		l.addDistinct(5)
		_, err := l.CompactEligible(time.Hour, 0, 3)
		require.NoError(t, err)
		want := []string{segmentFile(0), segmentFile(3), segmentFile(4), segmentFile(5)}
		assert.Equal(t, want, segmentFiles(l.disk))
	})

	t.Run("offsets that the index cannot hold", func(t *testing.T) {
		l := openClocked(t, commitlog.Options{})
		for range 3 {
			base := l.EndOffset()
			filler, err := record.V2.AppendFrames(nil, nil, record.Encoding{
				KeepOffsets: true, BaseOffset: base, LastOffset: base + 1e9 - 1,
			})
			require.NoError(t, err)
			_, err = l.AppendReplica(filler, 0)
			require.NoError(t, err)
			l.roll()
		}
		assert.Equal(t, 1, l.compact().Merged)
	})
}

// workCounter counts the bytes that are written, and the names that are listed.
type workCounter struct {
	*vfs.Mem
	bytes, names int
}

func (w *workCounter) ReadDir(dir string) ([]string, error) {
	names, err := w.Mem.ReadDir(dir)
	w.names += len(names)
	return names, err
}

func TestWorkIsLinearInSegments(t *testing.T) {
	padding := strings.Repeat("v", 2100)
	for name, records := range map[string]func(i int) []record.Record{
		"ten keys": func(i int) []record.Record {
			return []record.Record{keyed(fmt.Sprint(i%10), "v")}
		},
		"every segment is rewritten and stays": func(i int) []record.Record {
			return []record.Record{keyed("k", "v"), keyed(fmt.Sprint(i), padding)}
		},
		"segments merge in pairs": func(i int) []record.Record {
			return []record.Record{keyed(fmt.Sprint(i), padding[:1500])}
		},
	} {
		measure := func(t *testing.T, n int) map[string]int {
			w := &workCounter{Mem: vfs.NewMem()}
			w.After = func(op vfs.Op) { w.bytes += op.Size }
			l := &clockedLog{t: t, disk: w.Mem}
			now := func() time.Time { return baseTime }
			l.Log = open(t, "log", commitlog.Options{FS: w, SegmentBytes: 4096, Now: now})

			for i := range n {
				l.addSegment(records(i)...)
			}
			rollBytes, rollOps := w.bytes, w.Ops()
			l.compact()
			return map[string]int{
				"bytes for rolls": rollBytes, "bytes for compaction": w.bytes - rollBytes,
				"operations for rolls": rollOps, "operations for compaction": w.Ops() - rollOps,
				"listed names": w.names,
			}
		}

		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := 100
			if testmode.Exhaustive {
				n = 500
			}
			// A checkpoint is shared by a whole number of changes, which favors the smaller log.
			small, large := measure(t, n), measure(t, 10*n)
			for what := range small {
				t.Logf("%s: %d and %d", what, small[what], large[what])
				assert.Less(t, large[what], (11+1000/n)*small[what], what)
			}
		})
	}
}

func TestMergeKeepsRetentionClock(t *testing.T) {
	const retention, span = 10 * time.Hour, time.Hour
	l := openClocked(t, commitlog.Options{})
	l.SetMergeSpan(span)

	// A record is written every ten minutes, and the log is maintained just as often.
	for i := range int64(200) {
		l.addDistinct(1)
		l.compact()
		_, err := l.Retain(commitlog.Retention{Age: retention})
		require.NoError(t, err)

		oldest := time.Duration(i-l.StartOffset()) * 10 * time.Minute
		require.Less(t, oldest, retention+span, "record %d is overdue", l.StartOffset())
		require.True(t, l.StartOffset() == 0 || oldest >= retention, "a record was deleted early")
		require.LessOrEqual(t, len(segmentFiles(l.disk)), 13)
		l.advance(10 * time.Minute)
	}
}

func TestFutureTimestampsKeepTheirRetentionClock(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	future := func(key string) record.Record {
		return record.Record{Key: []byte(key), Value: []byte("v"), Timestamp: baseTime.Add(99 * day)}
	}
	l.addSegment(future("a"), future("b"))
	l.addSegment(future("a"))

	l.advance(day)
	done := l.compact()
	require.Equal(t, []int{1, 1}, []int{done.Segments, done.Merged})
	l.reopen(false)

	deleted, err := l.Retain(commitlog.Retention{Age: day - time.Second})
	require.NoError(t, err)
	assert.Equal(t, 1, deleted)
}

func TestMergeKeepsTombstoneAndMarkerClocks(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	l.SetMergeSpan(0)
	records := func() (n int) {
		for _, f := range readFrames(t, l.Log) {
			n += f.Count
		}
		return n
	}

	// Each round leaves a tombstone and a marker, which compaction keeps for an hour.
	for round := range 2 {
		key := fmt.Sprint(round)
		appendTransactional(t, l.Log, int64(round), keyed(key, "v"))
		appendMarker(t, l.Log, int64(round), true)
		l.addSegment(record.Record{Key: []byte(key)})
		l.compact()
		l.advance(30*time.Minute - time.Second)
	}
	require.Len(t, segmentFiles(l.disk), 2)
	l.reopen(true)

	for _, step := range []struct {
		wait time.Duration
		left int
	}{{0, 4}, {2 * time.Second, 2}, {30*time.Minute - 2*time.Second, 2}, {time.Second, 0}} {
		l.advance(step.wait)
		l.compact()
		assert.Equal(t, step.left, records(), "after %v", l.now.Sub(baseTime))
	}
}

func TestReadersContinueAcrossAMerge(t *testing.T) {
	for name, fsys := range map[string]vfs.FS{"mapped": vfs.OS, "two descriptors": vfs.NewFew(nil, 2)} {
		t.Run(name, func(t *testing.T) {
			l := &clockedLog{t: t}
			l.Log = open(t, t.TempDir(), commitlog.Options{FS: fsys, Sync: commitlog.SyncOS})
			l.SetMergeSpan(0)
			for i := range 4 {
				l.addSegment(keyed("old", "v"), keyed(fmt.Sprint(i), "v"), keyed("old", "v"))
			}

			// One reader waits after each batch.
			var readers []*commitlog.Reader
			for from := range l.EndOffset() {
				r, err := l.NewReader(from)
				require.NoError(t, err)
				_, err = r.Next()
				require.NoError(t, err)
				readers = append(readers, r)
			}
			require.Equal(t, 3, l.compact().Merged)

			live := []int64{1, 4, 7, 10, 11}
			for _, r := range readers {
				from := r.NextOffset()
				got := slices.DeleteFunc(remainingOffsets(t, r), func(o int64) bool {
					return o >= from && !slices.Contains(live, o) // it may have read ahead
				})
				i, _ := slices.BinarySearch(live, from)
				assert.Equal(t, fmt.Sprint(live[i:]), fmt.Sprint(got), "from offset %d", from)
			}
		})
	}
}

// remainingOffsets returns the base offsets of the batches with records that r has yet to read.
func remainingOffsets(t *testing.T, r *commitlog.Reader) (offsets []int64) {
	for {
		f, err := r.Next()
		if err == io.EOF {
			return offsets
		}
		require.NoError(t, err)
		if f.Count > 0 {
			offsets = append(offsets, f.BaseOffset)
		}
	}
}

func TestFollowerResumesAnywhereInAMergedSegment(t *testing.T) {
	leader := openClocked(t, commitlog.Options{})
	for i := range 12 {
		require.NoError(t, leader.StartEpoch(int32(1+i/5)))
		leader.addSegment(keyed(fmt.Sprint(i%2), fmt.Sprint(i)))
	}
	catchUp := func(follower *commitlog.Log, to int64) {
		for follower.EndOffset() < to {
			c, err := leader.ReadChunk(follower.EndOffset(), to, 1<<20)
			require.NoError(t, err)
			require.False(t, c.Purged, "a merge must not make a follower start over")
			_, err = follower.AppendReplica(c.Frames, c.Epoch)
			require.NoError(t, err)
		}
	}

	var followers []*commitlog.Log
	for end := range leader.EndOffset() {
		followers = append(followers, open(t, "log", commitlog.Options{FS: vfs.NewMem()}))
		catchUp(followers[end], end)
	}
	require.Equal(t, 11, leader.compact().Merged)

	for _, follower := range followers {
		catchUp(follower, 12)
		assert.Equal(t, leader.Epochs(), follower.Epochs())
		assert.Subset(t, readValues(t, follower), readValues(t, leader.Log))
		assert.NoError(t, follower.Verify())
	}
}

// Compact does not record what it has scanned, so a follower may have missed a tombstone in its gaps.
func TestJoinedFillerHidesNoRemovedTombstone(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	l.addSegment(record.Record{Key: []byte("first")})
	l.compactAll()
	l.addSegment(record.Record{Key: []byte("second")}, keyed("k", "v"))
	_, err := l.Compact(0)
	require.NoError(t, err)
	l.addDistinct(1)
	l.compact()

	c, err := l.ReadChunk(1, l.EndOffset(), 1<<20)
	require.NoError(t, err)
	assert.True(t, c.Purged)
}

func TestTruncationInAFillerThatHoldsTheLogStart(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	for range 6 {
		l.addSegment(keyed("k", "v"))
	}
	l.compact()
	require.NoError(t, l.AdvanceLogStart(2))

	end, err := l.Truncate(4)
	require.NoError(t, err)
	l.reopen(true)
	assert.Equal(t, []int64{2, 2, 2}, []int64{end, l.StartOffset(), l.EndOffset()})
}

func TestChangesDuringAMerge(t *testing.T) {
	changes := map[string]struct {
		change   func(*commitlog.Log) error
		from, to int64
	}{
		"append": {func(l *commitlog.Log) error {
			_, err := l.Append(keyed("new", "v"))
			return err
		}, 0, 5},
		"new epoch":       {func(l *commitlog.Log) error { return l.StartEpoch(9) }, 0, 4},
		"deletion":        {func(l *commitlog.Log) error { return l.AdvanceLogStart(2) }, 2, 4},
		"deletion of all": {func(l *commitlog.Log) error { return l.AdvanceLogStart(4) }, 4, 4},
		"reset":           {func(l *commitlog.Log) error { return l.Reset(2) }, 2, 2},
		"truncation": {func(l *commitlog.Log) error {
			_, err := l.Truncate(2)
			return err
		}, 0, 2},
	}
	moments := map[string]vfs.Op{
		"while copying":  {Kind: vfs.OpCreate, Name: ".log.tmp"},
		"while removing": {Kind: vfs.OpRemove, Name: commitlog.SegmentName(1) + ".index"},
	}

	for name, c := range changes {
		for when, op := range moments {
			t.Run(name+" "+when, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := openClocked(t, commitlog.Options{})
					l.addDistinct(4)

					changed := make(chan error, 1)
					afterFirst(l.disk, op.Kind, op.Name, func() {
						go func() { changed <- c.change(l.Log) }()
						synctest.Wait()
					})
					l.compact()
					require.NoError(t, <-changed)

					for range 2 {
						assert.Equal(t, []int64{c.from, c.to}, []int64{l.StartOffset(), l.EndOffset()})
						assert.Len(t, readValues(t, l.Log), int(c.to-c.from))
						assert.NoError(t, l.Verify())
						l.reopen(true)
					}
				})
			})
		}
	}
}

func TestMergeRefusesCorruptSegment(t *testing.T) {
	for name, corrupt := range map[string]func([]byte) []byte{
		"flipped bit": func(b []byte) []byte {
			b[bytes.LastIndexByte(b, 'v')] ^= 1
			return b
		},
		"shortened": func(b []byte) []byte { return b[:len(b)-1] },
	} {
		t.Run(name, func(t *testing.T) {
			l := openClocked(t, commitlog.Options{})
			for range 3 {
				l.addDistinct(1)
				l.advance(time.Hour)
			}
			l.compact()
			before := l.disk.Files("log")
			l.disk.Edit(segmentFile(1), corrupt)

			l.SetMergeSpan(0)
			_, err := l.CompactEligible(time.Hour, 0, l.EndOffset())
			require.ErrorAs(t, err, new(*commitlog.CorruptionError))
			assert.Equal(t, before, l.disk.Files("log"))
		})
	}
}

// smallDisk is a disk of a given size, whose files report its free space.
type smallDisk struct {
	*vfs.Mem
	size int64
}

type smallDiskFile struct {
	vfs.File
	disk *smallDisk
}

func (d *smallDisk) Create(name string) (vfs.File, error) {
	f, err := d.Mem.Create(name)
	return smallDiskFile{f, d}, err
}

func (d *smallDisk) Open(name string) (vfs.File, error) {
	f, err := d.Mem.Open(name)
	return smallDiskFile{f, d}, err
}

func (d *smallDisk) free() int64 {
	free := d.size
	for _, name := range d.Files("log") {
		if data, err := vfs.ReadFile(d.Mem, name, 1<<30); err == nil && strings.Contains(name, ".log") {
			free -= int64(len(data))
		}
	}
	return free
}

func (f smallDiskFile) FreeSpace() int64 { return f.disk.free() }

func TestMergeLeavesHalfOfTheFreeSpace(t *testing.T) {
	for _, free := range []int64{0, 5_000, 13_000, 30_000, 60_000} {
		l := openClocked(t, commitlog.Options{SegmentBytes: 1 << 16})
		for i := range 12 {
			l.addSegment(keyed(fmt.Sprint(i), strings.Repeat("v", 3000)))
		}
		disk := &smallDisk{Mem: l.disk}
		l.opt.FS = disk
		l.reopen(false)
		disk.size = free - disk.free()

		least := free
		l.disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				least = min(least, disk.free())
			}
		}
		merged := l.compact().Merged
		assert.GreaterOrEqual(t, least, free/2)
		assert.Equal(t, free >= 13_000, merged > 0, "with %d bytes free", free)

		disk.size += 1 << 20
		l.compact()
		assert.Len(t, segmentFiles(l.disk), 2, "the merge goes on once there is room")
		assert.Len(t, readValues(t, l.Log), 12)
	}
}

// The files of a compacted log hold the values that a reader gets, and no others.
func TestTrimmedRecordsLeaveAMergedSegment(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := openClocked(t, commitlog.Options{
			Format: []record.Format{record.V1, record.V2}[seed%2], SegmentBytes: 1 << 12,
		})
		value := func(offset int64) string { return fmt.Sprintf("<%d>", offset) }
		latest := map[int]int64{}

		for range 12 {
			var batch []record.Record
			for i := range 1 + random.Int64N(4) {
				key := random.IntN(30)
				latest[key] = l.EndOffset() + i
				batch = append(batch, keyed(fmt.Sprint(key), value(latest[key])))
			}
			_, err := l.Append(batch...)
			require.NoError(t, err)
			l.roll()
			l.compact()

			if random.IntN(2) == 0 {
				require.NoError(t, l.AdvanceLogStart(random.Int64N(l.EndOffset())))
			}
			if random.IntN(3) == 0 {
				l.reopen(true)
			}
			l.compact()
			require.Zero(t, l.compact(), "seed %d: nothing is left to do", seed)

			want, stored := map[int64]string{}, map[int64]string{}
			for _, offset := range latest {
				if offset >= l.StartOffset() {
					want[offset] = value(offset)
				}
			}
			for _, name := range segmentFiles(l.disk) {
				data, err := vfs.ReadFile(l.disk, name, 1<<20)
				require.NoError(t, err)
				for offset := range l.EndOffset() {
					if bytes.Contains(data, []byte(value(offset))) {
						stored[offset] = value(offset)
					}
				}
			}
			require.Equal(t, want, readValues(t, l.Log), "seed %d", seed)
			require.Equal(t, want, stored, "seed %d", seed)
		}
	}
}
