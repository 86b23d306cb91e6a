package commitlog_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// logToBreak creates a log of 30 single-record batches in several segments and two epochs.
func logToBreak(t *testing.T, format record.Format, closed bool) *vfs.Mem {
	m := vfs.NewMem()
	l, err := commitlog.Open("log", commitlog.Options{FS: m, Format: format, SegmentBytes: 400})
	require.NoError(t, err)
	for i := range 30 {
		if i == 17 {
			require.NoError(t, l.StartEpoch(3))
		}
		_, err := l.Append(record.Record{Value: fmt.Append(nil, "record ", i)})
		require.NoError(t, err)
	}
	if closed {
		require.NoError(t, l.Close())
	}
	return m.Kill()
}

// readValues returns all record values, by offset.
func readValues(t *testing.T, l *commitlog.Log) map[int64]string {
	out := map[int64]string{}
	for r, err := range l.Records(l.StartOffset()) {
		require.NoError(t, err)
		out[r.Offset] = string(r.Value)
	}
	return out
}

func repair(t *testing.T, m *vfs.Mem, what string) *commitlog.Log {
	t.Helper()
	r, err := commitlog.PlanRepair(m, "log", nil)
	require.NoError(t, err, what)
	require.NoError(t, r.Apply(), what)
	l, err := commitlog.Open("log", commitlog.Options{FS: m, SegmentBytes: 400, Verify: true})
	require.NoError(t, err, "%s\nfound %q\ndo %q", what, r.Found, r.Do)
	require.Equal(t, r.Start, l.StartOffset(), what)
	require.Equal(t, r.End, l.EndOffset(), what)
	return l
}

// Repair rebuilds missing metadata files without losing records.
func TestRepairOfMissingFiles(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1, record.V2} {
		for _, closed := range []bool{true, false} {
			for _, gone := range [][]string{{"mark"}, {"checkpoint"}, {"mark", "checkpoint"}, {"log.meta"}, {"log.meta", "mark", "checkpoint"}} {
				what := fmt.Sprintf("format %d, closed %v, %v missing", format.Version(), closed, gone)
				m := logToBreak(t, format, closed)
				for _, name := range gone {
					require.NoError(t, m.Remove("log/"+name))
				}
				_, err := commitlog.Open("log", commitlog.Options{FS: m, SegmentBytes: 400})
				require.Error(t, err, what)
				if format != record.V2 && gone[0] == "log.meta" {
					_, err := commitlog.PlanRepair(m, "log", nil)
					var nal *commitlog.NotALogError
					require.ErrorAs(t, err, &nal, what)
					require.Contains(t, err.Error(), "specify format", what)
					r, err := commitlog.PlanRepair(m, "log", format)
					require.NoError(t, err, what)
					require.NoError(t, r.Apply(), what)
				}
				l := repair(t, m, what)
				require.Len(t, readValues(t, l), 30, what)
				_, err = l.Append(record.Record{Value: []byte("goes on")})
				require.NoError(t, err)
				if format == record.V2 {
					require.Equal(t, int32(3), l.Epochs()[len(l.Epochs())-1].Epoch, what)
				}
				require.NoError(t, l.Close())
				r, err := commitlog.PlanRepair(m, "log", nil)
				require.NoError(t, err)
				require.Empty(t, r.Found, "%s: a repaired log needs no further repair", what)
			}
		}
	}
}

// After a bit flip or truncation in any file of a record.V2 log, repair must keep all intact records at their offsets,
// reuse no offset and save a copy of the corrupt file.
func TestRepairKeepsEveryIntactRecord(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	rng := rand.New(rand.NewPCG(1, 2))
	tries := 200 / everyNth(5)
	for _, closed := range []bool{true, false} {
		live := logToBreak(t, record.V2, closed)
		for _, name := range live.Files("log") {
			data, err := vfs.ReadFile(live, name, 1<<20)
			require.NoError(t, err)
			for range min(tries, len(data)) {
				at := rng.IntN(len(data))
				for _, cut := range []bool{true, false} {
					what := fmt.Sprintf("%s, closed %v, byte %d of %d, cut %v", name, closed, at, len(data), cut)
					m := live.Kill()
					m.Edit(name, func(b []byte) []byte {
						if cut {
							return b[:at]
						}
						b[at] ^= 1 << rng.IntN(8)
						return b
					})
					corrupted, err := vfs.ReadFile(m, name, 1<<20)
					require.NoError(t, err)
					var intact map[int64]string
					if l, err := commitlog.Open("log", commitlog.Options{FS: m.Kill(), SegmentBytes: 400, Verify: true}); err == nil {
						intact = readValues(t, l) // the log still opens, so the repair must keep all of these records
					}
					l := repair(t, m, what)
					got := readValues(t, l)
					require.GreaterOrEqual(t, l.EndOffset(), int64(30), what)
					for offset, v := range got {
						require.Equal(t, fmt.Sprint("record ", offset), v, what)
					}
					for offset := range intact {
						require.Contains(t, got, offset, what)
					}
					switch {
					case !strings.HasSuffix(name, ".log"):
						require.Len(t, got, 30, what)
					case !cut:
						require.GreaterOrEqual(t, len(got), 29, what)
					}
					if kept, err := vfs.ReadFile(m, name+".damaged", 1<<20); err == nil {
						require.Equal(t, corrupted, kept, what)
					} else {
						require.NotNil(t, intact, what)
					}
				}
			}
		}
	}
}

// A missing segment loses only its own records.
func TestRepairOfAMissingSegment(t *testing.T) {
	m := logToBreak(t, record.V2, true)
	var segments []string
	for _, f := range m.Files("log") {
		if strings.HasSuffix(f, ".log") {
			segments = append(segments, f)
		}
	}
	for _, gone := range segments {
		d := m.Kill()
		require.NoError(t, d.Remove(gone))
		l := repair(t, d, gone)
		assert.GreaterOrEqual(t, l.EndOffset(), int64(30))
		got := readValues(t, l)
		assert.GreaterOrEqual(t, len(got), 30-6, gone)
		assert.Less(t, len(got), 30)
		assert.Zero(t, l.StartOffset(), "a follower must not take the lost records for deleted")
	}
	for _, gone := range segments {
		require.NoError(t, m.Remove(gone))
	}
	l := repair(t, m, "all gone")
	assert.Zero(t, l.StartOffset())
	assert.Equal(t, int64(30), l.EndOffset(), "offsets must not be reused")
}

// Repair recreates a missing active segment that was still empty.
func TestRepairOfAMissingNewSegment(t *testing.T) {
	m := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: m})
	appendN(t, l, 5)
	rolled, err := l.Roll(0)
	require.NoError(t, err)
	require.True(t, rolled)
	m = m.Kill()
	require.NoError(t, m.Remove(filepath.Join("log", commitlog.SegmentName(5)+".log")))
	_, err = commitlog.Open("log", commitlog.Options{FS: m})
	require.ErrorContains(t, err, "segment is missing")
	l = repair(t, m, "the last segment")
	requireValues(t, l, 0, 5)
	appendN(t, l, 1)
}

// Repair streams segments, which may be larger than the available memory.
func TestRepairTakesLittleMemory(t *testing.T) {
	dir := t.TempDir()
	l, err := commitlog.Open(dir, commitlog.Options{})
	require.NoError(t, err)
	for range 40 {
		_, err := l.Append(record.Record{Value: make([]byte, 1<<20)})
		require.NoError(t, err)
	}
	require.NoError(t, l.Close())
	f, err := os.OpenFile(filepath.Join(dir, commitlog.SegmentName(0)+".log"), os.O_RDWR, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("x"), 5<<20)
	require.NoError(t, errors.Join(err, f.Close()))

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r, err := commitlog.PlanRepair(nil, dir, nil)
	require.NoError(t, err)
	require.NoError(t, r.Apply())
	runtime.ReadMemStats(&after)
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20))
	assert.Equal(t, []commitlog.OffsetRange{{From: 4, To: 5}}, r.Lost)
	l, err = commitlog.Open(dir, commitlog.Options{Verify: true})
	require.NoError(t, err)
	defer l.Close()
	assert.Len(t, readValues(t, l), 39)
}

// A plan is refused if the log has changed since it was made, and the records appended meanwhile survive.
func TestRepairRefusesStalePlan(t *testing.T) {
	first := "log/" + commitlog.SegmentName(0) + ".log"
	flip := func(m *vfs.Mem, at int) { m.Edit(first, func(b []byte) []byte { b[at] ^= 1; return b }) }
	for name, change := range map[string]func(*vfs.Mem){
		"appended": func(m *vfs.Mem) {
			l := open(t, "log", commitlog.Options{FS: m, SegmentBytes: 400})
			appendN(t, l, 1)
			require.NoError(t, l.Close())
		},
		"appended without a roll": func(m *vfs.Mem) { // only the sync mark shows this
			l := open(t, "log", commitlog.Options{FS: m, SegmentBytes: 4000})
			appendN(t, l, 1)
			require.NoError(t, l.Close())
		},
		"restored":          func(m *vfs.Mem) { flip(m, 100) },
		"corrupted further": func(m *vfs.Mem) { flip(m, 260) },
		"repaired":          func(m *vfs.Mem) { require.NoError(t, repair(t, m, "first").Close()) },
	} {
		m := logToBreak(t, record.V2, true)
		flip(m, 100)
		plan, err := commitlog.PlanRepair(m, "log", nil)
		require.NoError(t, err)
		change(m)
		ops := m.Ops()
		assert.ErrorContains(t, plan.Apply(), "has changed since its repair was planned", name)
		assert.Equal(t, ops, m.Ops(), name)
		require.NoError(t, repair(t, m, name).Close())
	}
}

// A power failure may persist a later sector but not an earlier one. Repair discards such a tail as Open does, instead of
// leaving a gap at offsets that a replica's leader has records for.
func TestRepairOfTornTailWithIntactBatches(t *testing.T) {
	m := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: m, Sync: commitlog.SyncOS})
	for range 4 {
		_, err := l.Append(record.Record{Value: bytes.Repeat([]byte("v"), 1000)})
		require.NoError(t, err)
	}
	m = m.Kill()
	m.Edit("log/"+commitlog.SegmentName(0)+".log", func(b []byte) []byte { clear(b[1536:2048]); return b })
	require.EqualValues(t, 1, open(t, "log", commitlog.Options{FS: m.Kill()}).EndOffset())
	plan, err := commitlog.PlanRepair(m, "log", nil)
	require.NoError(t, err)
	assert.Empty(t, plan.Lost)
	assert.EqualValues(t, 1, repair(t, m, "torn").EndOffset())
}

// In the legacy formats, a reader can reach the records behind a corrupt one, so a repair keeps them.
func TestRepairOfLegacyFormatKeepsLaterRecords(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1} {
		intact := vfs.NewMem()
		l := open(t, "log", commitlog.Options{FS: intact, Format: format, IndexBytes: 100})
		appendN(t, l, 10)
		size := int(l.Bytes() / 10)
		appendN(t, l, 20)
		require.NoError(t, l.Close())
		for name, damage := range map[string]func(frame []byte){
			"offset": func(frame []byte) { frame[0] ^= 1 },
			"header": func(frame []byte) { copy(frame, bytes.Repeat([]byte{0x7f}, size)) },
		} {
			what := fmt.Sprintf("format %d, corrupt %s", format.Version(), name)
			m := intact.Kill()
			m.Edit("log/"+commitlog.SegmentName(0)+".log", func(b []byte) []byte { damage(b[5*size:]); return b })
			plain := open(t, "log", commitlog.Options{FS: m.Kill()})
			got := readValues(t, repair(t, m, what))
			assert.Greater(t, len(got), 24, what)
			for offset := range int64(30) {
				if r, err := plain.Read(offset); err == nil && r.Offset == offset {
					assert.Equal(t, string(r.Value), got[offset], "%s: offset %d", what, offset)
				}
			}
		}
	}
}

// If a corrupt journal record held a log's last batch, repair reports all of its offsets, and none is reused.
func TestRepairReportsBatchLostInJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openBrokerLogs(t, commitlog.Options{SegmentBytes: 100_000, Now: tickingClock()})
		require.Equal(t, make([]error, 3), s.commitRound(t))

		// Journal a batch of three records, and then another write, which shows that the first was fsynced.
		segment := s.names[0] + "/" + commitlog.SegmentName(0) + ".log"
		batch, err := record.V2.AppendFrames(nil, []record.Record{{}, {Value: []byte("lost")}, {}}, record.Encoding{BaseOffset: 1, Timestamp: baseTime})
		require.NoError(t, err)
		disk := s.disk.Kill()
		disk.Flushes = true
		j, err := vfs.OpenJournal(disk, "data", vfs.JournalOptions{PartBytes: 3000})
		require.NoError(t, err)
		flusher, err := vfs.OpenFlusher(j, "data")
		require.NoError(t, err)
		require.NoError(t, vfs.WriteFileAtomic(disk, "data/other", nil))
		for _, name := range []string{segment, "data/other"} {
			f, err := j.Open(name)
			require.NoError(t, err)
			_, err = f.WriteAt(batch, s.logs[0].Bytes())
			require.NoError(t, err)
			require.NoError(t, flusher.Flush([]vfs.File{f}))
		}
		disk = disk.LosePower()
		disk.Edit("data/appends-0.journal", func(b []byte) []byte { return bytes.Replace(b, []byte("lost"), []byte("LOST"), 1) })

		plan, err := commitlog.PlanRepair(disk, s.names[0], nil)
		require.NoError(t, err)
		assert.Equal(t, []commitlog.OffsetRange{{From: 1, To: 4}}, plan.Lost)
		require.NoError(t, plan.Apply())
		assert.EqualValues(t, 4, open(t, s.names[0], commitlog.Options{FS: disk, Verify: true}).EndOffset())
	})
}
