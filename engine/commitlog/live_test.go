package commitlog_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// racingFS is a reader's view of a disk that is being written. It calls race before each operation,
// and in the middle of each read and listing.
type racingFS struct {
	vfs.FS
	race        func()
	finishWrite func() // if set, NextData calls it, since a seek waits for a write on Linux
}

func (r racingFS) OpenRead(name string) (vfs.File, error) {
	r.race()
	f, err := r.FS.OpenRead(name)
	if err != nil {
		return nil, err
	}
	return racingFile{f, r}, nil
}

// ReadDir includes only the last of the files that are created while it runs.
func (r racingFS) ReadDir(dir string) ([]string, error) {
	names, err := r.FS.ReadDir(dir)
	r.race()

	later, _ := r.FS.ReadDir(dir)
	later = slices.DeleteFunc(later, func(name string) bool {
		return slices.Contains(names, name) || !strings.HasSuffix(name, ".log")
	})
	names = append(names, later[max(0, len(later)-1):]...)
	slices.Sort(names)
	return names, err
}

func (racingFS) Lock(string) (io.Closer, error) { panic("a reader took a lock") }

type racingFile struct {
	vfs.File
	fs racingFS
}

func (f racingFile) ReadAt(b []byte, at int64) (int, error) {
	f.fs.race()
	n, err := f.File.ReadAt(b[:len(b)/2], at)
	if err != nil {
		return n, err
	}

	f.fs.race()
	rest, err := f.File.ReadAt(b[n:], at+int64(n))
	return n + rest, err
}

func (f racingFile) NextData(from int64) (int64, error) {
	f.fs.race()
	if f.fs.finishWrite != nil {
		f.fs.finishWrite()
	}
	return from, nil // a real disk finds no hole in the rest of a used block
}

// steppedWriter runs a writer one disk operation at a time. It splits each write in two.
type steppedWriter struct {
	*vfs.Mem
	paused, resume chan struct{}
	halfWritten    bool
}

// start calls write repeatedly until the test ends. It makes progress only during step.
func (w *steppedWriter) start(t *testing.T, write func() error) {
	w.paused = make(chan struct{})
	w.resume = make(chan struct{})
	stopping := false
	w.After = func(vfs.Op) {
		w.paused <- struct{}{}
		<-w.resume
	}

	go func() {
		defer close(w.paused)
		for !stopping {
			if err := write(); err != nil {
				t.Errorf("the writer failed: %v", err)
				w.After(vfs.Op{})
			}
		}
	}()
	<-w.paused

	t.Cleanup(func() {
		stopping = true
		w.After = nil
		close(w.resume)
		<-w.paused
	})
}

func (w *steppedWriter) step() {
	w.resume <- struct{}{}
	<-w.paused
}

func (w *steppedWriter) finishWrite() {
	if w.halfWritten {
		w.step()
	}
}

// reader returns a view during which the writer advances in random bursts.
func (w *steppedWriter) reader(rng *rand.Rand) vfs.FS {
	race := func() {
		if rng.IntN(25) == 0 {
			for range 1 << rng.IntN(7) {
				w.step()
			}
		}
	}
	return racingFS{FS: w.Mem, race: race, finishWrite: w.finishWrite}
}

func (w *steppedWriter) Create(name string) (vfs.File, error) { return w.split(w.Mem.Create(name)) }
func (w *steppedWriter) Open(name string) (vfs.File, error)   { return w.split(w.Mem.Open(name)) }

func (w *steppedWriter) split(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return splitFile{f, w}, nil
}

type splitFile struct {
	vfs.File
	writer *steppedWriter
}

func (f splitFile) WriteAt(b []byte, at int64) (int, error) {
	f.writer.halfWritten = true
	n, err := f.File.WriteAt(b[:len(b)/2], at)
	f.writer.halfWritten = false
	if err != nil {
		return n, err
	}

	rest, err := f.File.WriteAt(b[n:], at+int64(n))
	return n + rest, err
}

func appendRandom(l *commitlog.Log, rng *rand.Rand) error {
	key := []byte{byte(rng.IntN(3))}
	_, err := l.Append(record.Record{Key: key, Value: bytes.Repeat([]byte("v"), 1+rng.IntN(300))})
	return err
}

func retainThreeSegments(l *commitlog.Log) error {
	_, err := l.Retain(commitlog.Retention{Bytes: 2000})
	return err
}

func compactNow(l *commitlog.Log) error {
	_, err := l.Compact(0)
	return err
}

// inspectionDamage returns the corruption that Inspect reports.
func inspectionDamage(t *testing.T, fsys vfs.FS, dir string) error {
	t.Helper()
	in, err := commitlog.Inspect(fsys, dir)
	require.NoError(t, err)

	var damage []error
	for _, s := range in.Segments {
		damage = append(damage, s.Damage)
	}
	return errors.Join(damage...)
}

// repairProblems returns the problems that PlanRepair reports.
func repairProblems(t *testing.T, fsys vfs.FS, dir string) error {
	t.Helper()
	plan, err := commitlog.PlanRepair(fsys, dir, nil)
	require.NoError(t, err)

	if len(plan.Found) == 0 {
		return nil
	}
	return errors.New(strings.Join(plan.Found, "; "))
}

var liveChecks = map[string]func(*testing.T, vfs.FS, string) error{
	"inspect": inspectionDamage,
	"repair":  repairProblems,
}

func TestLiveLogIsHealthy(t *testing.T) {
	maintenance := map[string]func(*commitlog.Log) error{
		"rolls":      func(*commitlog.Log) error { return nil },
		"retention":  retainThreeSegments,
		"compaction": compactNow,
		"epochs": func(l *commitlog.Log) error {
			return errors.Join(l.StartEpoch(l.LatestEpoch()+1), retainThreeSegments(l))
		},
		"truncation": func(l *commitlog.Log) error {
			_, err := l.Truncate(max(l.StartOffset(), l.EndOffset()-4))
			return errors.Join(err, retainThreeSegments(l))
		},
		"reset": func(l *commitlog.Log) error {
			return errors.Join(l.Reset(l.EndOffset()+5), l.StartEpoch(3))
		},
	}
	for name, maintain := range maintenance {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(20) {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { checkLiveLog(t, seed, maintain) })
			}
		})
	}
}

func checkLiveLog(t *testing.T, seed uint64, maintain func(*commitlog.Log) error) {
	rng := rand.New(rand.NewPCG(seed, 1))
	w := &steppedWriter{Mem: vfs.NewMem()}
	l := open(t, "log", commitlog.Options{FS: w, SegmentBytes: 800})
	w.start(t, func() error {
		if rng.IntN(8) == 0 {
			return errors.Join(appendRandom(l, rng), maintain(l))
		}
		return appendRandom(l, rng)
	})

	for range 8 {
		require.NoError(t, inspectionDamage(t, w.reader(rng), "log"))
		require.NoError(t, repairProblems(t, w.reader(rng), "log"))
	}
}

func TestDamageInLiveLogIsReported(t *testing.T) {
	damage := map[string]func(segment []byte){
		"flipped bit":   func(b []byte) { b[bytes.Index(b, value(8))] ^= 1 },
		"last batch":    func(b []byte) { b[bytes.Index(b, value(29))] ^= 1 },
		"length":        func(b []byte) { b[9] ^= 1 },
		"base offset":   func(b []byte) { b[7] ^= 1 },
		"zeroed sector": func(b []byte) { clear(b[512:1024]) },
	}
	// With SyncOS, the sync mark stays behind the damage.
	for _, sync := range []commitlog.SyncPolicy{commitlog.SyncAlways, commitlog.SyncOS} {
		for name, corrupt := range damage {
			t.Run(fmt.Sprint(sync, " ", name), func(t *testing.T) {
				rng := rand.New(rand.NewPCG(1, 2))
				w := &steppedWriter{Mem: vfs.NewMem()}
				l := open(t, "log", commitlog.Options{FS: w, SegmentBytes: 8000, Sync: sync})
				appendN(t, l, 30)
				segment := commitlog.SegmentName(0) + ".log"
				w.Edit("log/"+segment, func(b []byte) []byte { corrupt(b); return b })
				w.start(t, func() error { return appendRandom(l, rng) })

				for range 10 {
					require.ErrorContains(t, inspectionDamage(t, w.reader(rng), "log"), segment)
					require.ErrorContains(t, repairProblems(t, w.reader(rng), "log"), segment)
				}
			})
		}
	}
}

// raceOnce returns a view that calls write at its nth opportunity, and whether it has.
func raceOnce(disk vfs.FS, n int, write func()) (_ racingFS, raced func() bool) {
	race := func() {
		n--
		if n == -1 {
			write()
		}
	}
	return racingFS{FS: disk, race: race}, func() bool { return n < 0 }
}

func TestLiveLogsOfABrokerAreHealthy(t *testing.T) {
	writes := map[string]func(*testing.T, *logSet){
		"journaled": func(t *testing.T, s *logSet) {
			for range 8 {
				require.Equal(t, make([]error, 3), s.commitRound(t))
			}
		},
		"past the journal": func(t *testing.T, s *logSet) { appendN(t, s.logs[2], 8) },
		"truncation": func(t *testing.T, s *logSet) {
			_, err := s.logs[2].Truncate(1)
			require.NoError(t, err)
			_, err = s.logs[2].Append(record.Record{Value: []byte("a value of another length")})
			require.NoError(t, err)
		},
	}
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			for n, more := 0, true; more; n++ {
				synctest.Test(t, func(t *testing.T) {
					s := openBrokerLogs(t, commitlog.Options{SegmentBytes: 500})
					for range 3 {
						require.Equal(t, make([]error, 3), s.commitRound(t))
					}

					reader, raced := raceOnce(s.disk, n, func() { write(t, s) })
					for plan, err := range commitlog.PlanRepairs(reader, s.names, nil) {
						require.NoError(t, err, "a write at read %d", n)
						require.Empty(t, plan.Found, "a write at read %d", n)
					}
					more = raced()
				})
			}
		})
	}
}

func TestAppendThatStartsDuringAScan(t *testing.T) {
	for n, more := 0, true; more; n++ {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			w := &steppedWriter{Mem: vfs.NewMem()}
			l := open(t, "log", commitlog.Options{FS: w, SegmentBytes: 4000, Sync: commitlog.SyncOS})
			appendN(t, l, 1)
			w.start(t, func() error { return appendRandom(l, rng) })

			more = false
			for _, name := range []string{"inspect", "repair"} {
				reader, raced := raceOnce(w.Mem, n, w.step) // the step writes half a batch
				reader.finishWrite = w.finishWrite
				w.finishWrite()
				require.NoError(t, liveChecks[name](t, reader, "log"))
				more = more || raced()
			}
		})
	}
}

func TestWriterThatNeverPauses(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		for _, segmentBytes := range []int64{1, 100_000} {
			disk := vfs.NewMem()
			l := open(t, "log", commitlog.Options{FS: disk, Format: f, SegmentBytes: segmentBytes})
			appendN(t, l, 3)

			reader := racingFS{FS: disk, race: func() {
				require.Less(t, l.EndOffset(), int64(2000), "the reader must not chase the writer")
				appendN(t, l, 2)
			}}
			require.NoError(t, repairProblems(t, reader, "log"))
			if segmentBytes == 1 {
				continue // a second scan of so many segments would be slow
			}
			require.NoError(t, inspectionDamage(t, reader, "log"))

			segment := commitlog.SegmentName(0) + ".log"
			disk.Edit("log/"+segment, func(b []byte) []byte { return slices.Repeat([]byte{0xff}, len(b)) })
			require.ErrorContains(t, repairProblems(t, reader, "log"), segment)
		}
	})
}

// Without checksums, a last record that ends in a zero byte could be torn.
func TestUnsyncedAppendsInALegacyFormat(t *testing.T) {
	disk := vfs.NewMem()
	l := open(t, "log", commitlog.Options{
		FS: disk, Format: record.V1, Sync: commitlog.SyncOS, SegmentBytes: 100_000,
	})
	write := func() {
		_, err := l.Append(record.Record{Value: []byte{1, 0}})
		require.NoError(t, err)
	}
	write()

	require.NoError(t, repairProblems(t, racingFS{FS: disk, race: write}, "log"))
	require.ErrorContains(t, repairProblems(t, disk.Kill(), "log"), "torn write")
}

// scanCounter counts the scans of a log, each of which starts by reading log.meta.
type scanCounter struct {
	vfs.FS
	scans int
}

func (c *scanCounter) OpenRead(name string) (vfs.File, error) {
	if filepath.Base(name) == "log.meta" {
		c.scans++
	}
	return c.FS.OpenRead(name)
}

// A compaction can outlast any number of scans.
func TestCompactionCausesNoSecondScan(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	w := &steppedWriter{Mem: vfs.NewMem()}
	l := open(t, "log", commitlog.Options{FS: w, SegmentBytes: 800})
	for range 800 {
		require.NoError(t, appendRandom(l, rng))
	}

	w.start(t, func() error { return errors.Join(compactNow(l), appendRandom(l, rng)) })
	original := l.Bytes()
	for l.Bytes() > original*3/4 {
		w.step()
	}

	reader := &scanCounter{FS: racingFS{FS: w.Mem, race: w.step}}
	require.NoError(t, repairProblems(t, reader, "log"))
	require.Equal(t, 1, reader.scans)
}

// Outside Linux, nothing but time separates a write in progress from a torn one.
func TestHalfWrittenBatchOnDisk(t *testing.T) {
	batch, err := record.V2.AppendFrames(nil, []record.Record{{Value: value(0)}},
		record.Encoding{Timestamp: baseTime})
	require.NoError(t, err)

	for name, check := range liveChecks {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				open(t, dir, commitlog.Options{})
				segment := filepath.Join(dir, commitlog.SegmentName(0)+".log")
				require.NoError(t, os.WriteFile(segment, batch[:40], 0o600))
				require.Error(t, check(t, nil, dir), "a write that never ends is torn")

				done := make(chan error, 1)
				time.AfterFunc(20*time.Millisecond, func() { done <- os.WriteFile(segment, batch, 0o600) })
				require.NoError(t, check(t, nil, dir))
				require.NoError(t, <-done)
			})
		})
	}
}

func TestOldTornWriteCausesNoWait(t *testing.T) {
	for name, check := range liveChecks {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				require.NoError(t, open(t, dir, commitlog.Options{}).Discard())
				segment := filepath.Join(dir, commitlog.SegmentName(0)+".log")
				require.NoError(t, os.WriteFile(segment, []byte("torn"), 0o600))
				start := time.Now()
				require.NoError(t, os.Chtimes(segment, start, start.Add(-time.Minute)))

				require.Error(t, check(t, nil, dir))
				require.Equal(t, start, time.Now(), "no virtual time has passed")
			})
		})
	}
}

func TestRetentionThatOvertakesAScan(t *testing.T) {
	for name, check := range liveChecks {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			l := open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 1})
			appendN(t, l, 200)
			deleteOne := func() { require.NoError(t, l.AdvanceLogStart(min(l.StartOffset()+1, 190))) }

			reader := &scanCounter{FS: racingFS{FS: disk, race: deleteOne}}
			require.NoError(t, check(t, reader, "log"))
			require.Equal(t, 1, reader.scans)
		})
	}
}

func TestLogThatNeverStopsChangingIsNotChecked(t *testing.T) {
	disk := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: disk})
	reader := racingFS{FS: disk, race: func() { require.NoError(t, l.Reset(l.EndOffset()+1)) }}

	_, err := commitlog.PlanRepair(reader, "log", nil)
	require.ErrorContains(t, err, "changed during each of 20 scans")
}
