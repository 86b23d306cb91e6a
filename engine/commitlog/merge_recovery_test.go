package commitlog_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// mergeScenarios write logs that the next compaction rewrites and merges.
var mergeScenarios = map[string]func(*testing.T) *clockedLog{
	"transactions and epochs": func(t *testing.T) *clockedLog {
		l := openClocked(t, commitlog.Options{})
		l.addSegment(keyed("a", "1"), keyed("deleted", "1"))
		appendTransactional(t, l.Log, 7, keyed("b", "1"))
		appendTransactional(t, l.Log, 8, keyed("a", "aborted"))
		l.roll()
		require.NoError(t, l.StartEpoch(3))
		appendMarker(t, l.Log, 7, true)
		appendMarker(t, l.Log, 8, false)
		l.roll()

		l.advance(time.Hour) // what follows is merged separately
		l.addSegment(keyed("c", "1"), keyed("d", "1"), record.Record{Key: []byte("deleted")})
		appendTransactional(t, l.Log, 9, keyed("b", "open"))
		l.addSegment(keyed("c", "2"))
		return l
	},
	"only a filler grows": func(t *testing.T) *clockedLog {
		l := openClocked(t, commitlog.Options{})
		l.addSegment(keyed("a", "1"), keyed("b", "1"))
		l.addSegment(keyed("b", "2"))
		l.advance(time.Hour)
		l.addSegment(keyed("b", "3"))
		return l
	},
	"merged size equals the size before the rewrite": func(t *testing.T) *clockedLog {
		l := openClocked(t, commitlog.Options{Format: record.V1})
		l.addSegment(keyed("a", "1"), keyed("b", "1"))
		l.addSegment(keyed("b", "2"))
		return l
	},
	"offset gaps": func(t *testing.T) *clockedLog {
		l := openClocked(t, commitlog.Options{Format: record.V1})
		l.addSegment(keyed("a", "1"))
		l.addSegment(keyed("b", "1"), keyed("c", "1"))
		l.addSegment(keyed("d", "1"), keyed("c", "2"))
		l.addSegment(keyed("c", "3"))
		l.advance(time.Hour)
		l.addSegment(keyed("a", "2"), keyed("c", "4"))
		return l
	},
}

// manySegments writes a log in which rolls, rewrites and merges share writes of the checkpoint.
func manySegments(t *testing.T) *clockedLog {
	l := openClocked(t, commitlog.Options{})
	for i := range 140 {
		l.addSegment(keyed("k", fmt.Sprint(i)), keyed(fmt.Sprint(i), "v"))
		l.advance(20 * time.Second)
	}
	return l
}

// mergeCheck is what a log must hold at every point of a compaction.
type mergeCheck struct {
	opt           commitlog.Options
	before, after map[int64]string // the values by offset
	state         string
}

func newMergeCheck(t *testing.T, scenario func(*testing.T) *clockedLog) *mergeCheck {
	l := scenario(t)
	c := &mergeCheck{opt: l.opt, before: readValues(t, l.Log), state: describeState(t, l.Log)}
	require.Positive(t, l.compactAll().Merged)
	c.after = readValues(t, l.Log)
	return c
}

// compactAll compacts, and removes tombstones at once.
func (l *clockedLog) compactAll() commitlog.Compacted {
	done, err := l.CompactEligible(0, 0, l.EndOffset())
	require.NoError(l.t, err)
	return done
}

// describeState returns what no compaction may change.
func describeState(t *testing.T, l *commitlog.Log) string {
	var producers []string
	require.NoError(t, l.ProducerBatches(func(b commitlog.ProducerBatch, at commitlog.Appended) {
		producers = append(producers, fmt.Sprint(b.ID, b.First, b.Last, at.BaseOffset))
	}))
	unfinished, err := l.OpenTransactions()
	require.NoError(t, err)

	table := map[string]string{}
	for r, err := range l.Records(0) {
		require.NoError(t, err)
		if r.Value == nil {
			delete(table, string(r.Key))
		} else if string(r.Value) != "aborted" && len(r.Key) > 0 && r.Key[0] != 0 {
			table[string(r.Key)] = string(r.Value)
		}
	}
	return fmt.Sprint(l.StartOffset(), l.EndOffset(), l.Epochs(), producers, unfinished, table)
}

// checkLog checks a log that is open.
func (c *mergeCheck) checkLog(t *testing.T, l *commitlog.Log, what string) (records int) {
	values := readValues(t, l)
	require.Subset(t, c.before, values, what)
	require.Subset(t, values, c.after, what)
	require.Equal(t, c.state, describeState(t, l), what)
	require.NoError(t, l.Verify(), what)

	// An aborted transaction stays listed while its marker remains, even without its records.
	frames := readFrames(t, l)
	aborted, err := l.Aborted(0, l.EndOffset())
	require.NoError(t, err, what)
	for _, x := range expectedTransactions(frames) {
		require.Equal(t, x.Aborted, slices.Contains(aborted, x), "%s: %+v", what, x)
	}

	last := int64(-1)
	for _, f := range frames {
		require.Greater(t, f.BaseOffset, last, "%s: a batch is doubled", what)
		last, records = f.LastOffset, records+f.Count
	}
	return records
}

// checkDisk inspects and recovers a disk, and finishes the compaction. It reports whether recovery
// had files to remove.
func (c *mergeCheck) checkDisk(t *testing.T, disk *vfs.Mem, what string) (removed bool) {
	files := len(segmentFiles(disk))
	require.NoError(t, repairProblems(t, disk, "log"), what)
	in, err := commitlog.Inspect(disk, "log")
	require.NoError(t, err, what)
	inspected := 0
	for _, s := range in.Segments {
		require.NoError(t, s.Damage, what)
		inspected += s.Records
	}

	opt := c.opt
	opt.FS = disk
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err, what)
	defer l.Close()
	require.Equal(t, inspected, c.checkLog(t, l, what), "%s: inspected records", what)
	require.Len(t, segmentFiles(disk), len(in.Segments), what)
	removed = len(in.Segments) < files

	for _, name := range disk.Files("log") {
		if segment, ok := strings.CutSuffix(name, ".index"); ok {
			require.Contains(t, segmentFiles(disk), segment+".log", "%s: an index is left", what)
		}
	}

	_, err = l.CompactEligible(0, 0, l.EndOffset())
	require.NoError(t, err, what)
	c.checkLog(t, l, what+", and another compaction")
	return removed
}

// atEachCrash calls check with the states that a crash can leave after each later operation.
func atEachCrash(disk *vfs.Mem, limit, stride int, check func(*vfs.Mem, string)) {
	rng := rand.New(rand.NewPCG(5, 6))
	disk.After = func(op vfs.Op) {
		if op.N%stride != 0 {
			return
		}
		check(disk.Kill(), fmt.Sprintf("a kill after %s", op))
		for c := range disk.Crashes(limit, rng) {
			check(c.FS, fmt.Sprintf("a power failure after %s (%s)", op, c.What))
		}
	}
}

func TestCrashEnumerationOfMerges(t *testing.T) {
	limit := 1
	if testmode.Exhaustive {
		limit = 16
	}
	if enumerateAll {
		limit = 200
	}

	for name, scenario := range mergeScenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, l := newMergeCheck(t, scenario), scenario(t)
			states, interrupted := 0, 0
			atEachCrash(l.disk, limit, 1, func(disk *vfs.Mem, what string) {
				states++
				again := disk.Kill()
				if c.checkDisk(t, disk, what) {
					interrupted++
					c.checkCrashesOfRecovery(t, again, what)
				}
			})

			l.compactAll()
			l.disk.After = nil
			t.Logf("%d states, %d of them in the middle of a merge", states, interrupted)
			assert.Positive(t, interrupted)
		})
	}
}

// checkCrashesOfRecovery crashes again while Open completes a merge.
func (c *mergeCheck) checkCrashesOfRecovery(t *testing.T, disk *vfs.Mem, what string) {
	if !strings.HasPrefix(what, "a kill") { // only a kill leaves changes that can still be lost
		return
	}
	atEachCrash(disk, 4, 1, func(second *vfs.Mem, then string) {
		c.checkDisk(t, second, what+", then "+then)
	})

	opt := c.opt
	opt.FS = disk
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err, what)
	disk.After = nil
	require.NoError(t, l.Close())
}

func TestCrashEnumerationWithSharedCheckpoints(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	stride := 37
	if enumerateAll {
		stride = 7
	}

	c, l := newMergeCheck(t, manySegments), manySegments(t)
	atEachCrash(l.disk, 2, stride, func(disk *vfs.Mem, what string) { c.checkDisk(t, disk, what) })
	l.compactAll()
	l.disk.After = nil
}

func TestCrashInAMergeOfUnlistedSegments(t *testing.T) {
	l := withUnlistedRolls(t)
	var disk *vfs.Mem
	afterFirst(l.disk, vfs.OpRename, ".log.tmp", func() { disk = l.disk.Kill() })
	l.compact()

	recovered := open(t, "log", commitlog.Options{FS: disk, Verify: true})
	assert.Equal(t, readValues(t, l.Log), readValues(t, recovered))
}

// A roll or a new leader epoch can write the checkpoint between any two steps of a compaction.
func TestCrashAfterACheckpointDuringCompaction(t *testing.T) {
	for _, op := range []vfs.Op{
		{Kind: vfs.OpCreate, Name: ".log.tmp"},
		{Kind: vfs.OpRemove, Name: commitlog.SegmentName(1) + ".index"},
		{Kind: vfs.OpRemove, Name: segmentFile(1)},
	} {
		l := openClocked(t, commitlog.Options{})
		l.addDistinct(4)
		want := readValues(t, l.Log)

		afterFirst(l.disk, op.Kind, op.Name, func() {
			require.NoError(t, l.StartEpoch(5))
			atEachCrash(l.disk, 8, 1, func(disk *vfs.Mem, what string) {
				require.NoError(t, repairProblems(t, disk, "log"), what)
				recovered := open(t, "log", commitlog.Options{FS: disk, Verify: true})
				require.Equal(t, want, readValues(t, recovered), what)
				require.Contains(t, []int{2, 5}, len(segmentFiles(disk)), what)
			})
		})
		l.compact()
		require.NotNil(t, l.disk.After)
		l.disk.After = nil
	}
}

func TestEveryFailingOperationOfAMerge(t *testing.T) {
	for name, scenario := range mergeScenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newMergeCheck(t, scenario)
			for n, reached := 1, true; reached; n++ {
				l := scenario(t)
				failAt := l.disk.Ops() + n
				l.disk.Inject(vfs.FailNth(failAt, syscall.EIO))
				_, err := l.CompactEligible(0, 0, l.EndOffset())
				reached = l.disk.Ops() >= failAt
				l.disk.Inject(nil)

				what := fmt.Sprintf("operation %d fails (%v)", n, err)
				c.checkLog(t, l.Log, what)
				if l.Usable() == nil {
					requireNoLeftovers(t, l.disk, what)
				}
				c.checkDisk(t, l.disk.Kill(), what)
				c.checkDisk(t, l.disk.LosePower(), what)
			}
		})
	}
}

// requireNoLeftovers checks that no replaced file is left, which would mislead a truncation.
func requireNoLeftovers(t *testing.T, disk *vfs.Mem, what string) {
	in, err := commitlog.Inspect(disk, "log")
	require.NoError(t, err, what)
	require.Len(t, segmentFiles(disk), len(in.Segments), what)
}

// interruptedMerge returns a disk on which four segments were merged, and none was removed yet.
func interruptedMerge(t *testing.T) (disk *vfs.Mem, values map[int64]string) {
	l := openClocked(t, commitlog.Options{})
	l.addDistinct(4)
	afterFirst(l.disk, vfs.OpRename, ".log.tmp", func() { disk = l.disk.Kill() })
	l.compact()
	return disk, readValues(t, l.Log)
}

func TestDamagedMergedFileReplacesNothing(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"flipped bit": func(b []byte) []byte {
			b[bytes.LastIndexByte(b, 'v')] ^= 1
			return b
		},
		"shortened": func(b []byte) []byte { return b[:len(b)-1] },
	} {
		t.Run(name, func(t *testing.T) {
			disk, want := interruptedMerge(t)
			disk.Edit(segmentFile(0), damage)

			_, err := commitlog.Open("log", commitlog.Options{FS: disk})
			require.ErrorAs(t, err, new(*commitlog.CorruptionError))
			assert.Len(t, segmentFiles(disk), 5)
			assert.Equal(t, want, readValues(t, repair(t, disk, name)))
		})
	}
}

// A file from a replica that rolled elsewhere is longer, but is not the result of a merge.
func TestLongerFileThatEndsInsideASegmentReplacesNothing(t *testing.T) {
	for _, format := range []record.Format{record.V1, record.V2} {
		l := openClocked(t, commitlog.Options{Format: format})
		other := openClocked(t, commitlog.Options{Format: format})
		l.addSegment(keyed("a", "1"), keyed("a", "2"))
		l.compact() // in format 1, this allows offset gaps
		l.addSegment(keyed("b", "1"), keyed("c", "1"))
		other.addSegment(keyed("a", "1"), keyed("a", "2"), keyed("b", "1"))
		require.NoError(t, l.Close())

		longer, err := vfs.ReadFile(other.disk, segmentFile(0), 1000)
		require.NoError(t, err)
		l.disk.Edit(segmentFile(0), func([]byte) []byte { return longer })

		_, err = commitlog.Open("log", l.opt)
		require.ErrorAs(t, err, new(*commitlog.CorruptionError))
		assert.Len(t, segmentFiles(l.disk), 3)
	}
}

// Without a checkpoint, a repair cuts the merged file where the next one begins, as 1.6.0 always does.
func TestRepairOfAMergeWithoutCheckpoint(t *testing.T) {
	l := openClocked(t, commitlog.Options{})
	l.addDistinct(5)
	want := readValues(t, l.Log)

	atEachCrash(l.disk, 16, 1, func(disk *vfs.Mem, what string) {
		require.NoError(t, disk.Remove("log/checkpoint"))
		require.Equal(t, want, readValues(t, repair(t, disk, what)), what)
	})
	l.compact()
	l.disk.After = nil
}

func TestReadOnlyLogSeesAnInterruptedMerge(t *testing.T) {
	disk, want := interruptedMerge(t)
	files := disk.Files("log")
	l, err := commitlog.OpenReadOnly(disk, "log", 0)
	require.NoError(t, err)
	defer l.Close()

	var offsets []int64
	for r, err := range l.Records(0) {
		require.NoError(t, err)
		offsets = append(offsets, r.Offset)
	}
	assert.Equal(t, slices.Sorted(maps.Keys(want)), offsets)
	assert.Equal(t, files, disk.Files("log"))
}

func TestMergeThatOvertakesAScan(t *testing.T) {
	for n, more := 0, true; more; n++ {
		more = false
		for _, stopAt := range []vfs.OpKind{vfs.OpRename, vfs.OpRemove, ""} {
			for _, check := range []func(*testing.T, vfs.FS, string) error{repairProblems, countsFour} {
				l := openClocked(t, commitlog.Options{})
				l.addDistinct(4)

				// The merge gets as far as one operation on a segment, or to its end.
				merge := func() {
					stopped := false
					l.disk.Inject(func(op vfs.Op) error {
						if stopped {
							return syscall.EIO
						}
						stopped = op.Kind == stopAt && strings.Contains(op.Name, ".log")
						return nil
					})
					_, _ = l.Compact(time.Hour) // the scan's result is what counts
				}
				reader, raced := raceOnce(l.disk, n, merge)
				require.NoError(t, check(t, reader, "log"), "a merge at read %d", n)
				more = more || raced()
			}
		}
	}
}

// countsFour returns an error unless Inspect finds four records.
func countsFour(t *testing.T, fsys vfs.FS, dir string) error {
	in, err := commitlog.Inspect(fsys, dir)
	require.NoError(t, err)

	records := 0
	for _, s := range in.Segments {
		records += s.Records
	}
	if records != 4 {
		return fmt.Errorf("found %d records, want 4", records)
	}
	return nil
}
