package commitlog_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/vfs"
)

var formats = []record.Format{record.V0, record.V1, record.V2}

func eachFormat(t *testing.T, test func(t *testing.T, f record.Format)) {
	for _, f := range formats {
		t.Run(fmt.Sprintf("format%d", f.Version()), func(t *testing.T) { test(t, f) })
	}
}

var baseTime = time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)

// tickingClock returns a clock that advances one second per call.
func tickingClock() func() time.Time {
	var n atomic.Int64
	return func() time.Time { return baseTime.Add(time.Duration(n.Add(1)) * time.Second) }
}

func open(t testing.TB, dir string, opt commitlog.Options) *commitlog.Log {
	t.Helper()
	if opt.Now == nil {
		opt.Now = tickingClock()
	}
	l, err := commitlog.Open(dir, opt)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func value(i int) []byte { return fmt.Appendf(nil, "value %d", i) }

func appendN(t testing.TB, l *commitlog.Log, n int) {
	t.Helper()
	for range n {
		i := int(l.EndOffset())
		got, err := l.Append(record.Record{Value: value(i)})
		require.NoError(t, err)
		require.Equal(t, int64(i), got.BaseOffset)
	}
}

func requireValues(t testing.TB, l *commitlog.Log, from, to int) {
	t.Helper()
	i := from
	for rec, err := range l.Records(int64(from)) {
		require.NoError(t, err)
		require.Equal(t, int64(i), rec.Offset)
		require.Equal(t, string(value(i)), string(rec.Value))
		i++
	}
	require.Equal(t, to, i)
	require.Equal(t, int64(to), l.EndOffset())
}

func TestReopenResumesAtLogEnd(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		dir := t.TempDir()
		for round := range 4 {
			l := open(t, dir, commitlog.Options{Format: f, SegmentBytes: 300, Recovery: commitlog.Strict})
			assert.True(t, l.Recovery().Clean, "round %d: %+v", round, l.Recovery())
			assert.Zero(t, l.Recovery().ScannedBytes)
			requireValues(t, l, 0, round*10)
			appendN(t, l, 10)
			requireValues(t, l, 0, round*10+10)
			require.NoError(t, l.Close())
		}
	})
}

// Close waits for an operation in progress, which must still publish its result.
func TestCloseDuringOperation(t *testing.T) {
	for name, c := range map[string]struct {
		run        func(*commitlog.Log) error
		start, end int64
	}{
		"reset":    {func(l *commitlog.Log) error { return l.Reset(9) }, 9, 9},
		"truncate": {func(l *commitlog.Log) error { _, err := l.Truncate(2); return err }, 0, 2},
		"append":   {func(l *commitlog.Log) error { _, err := l.Append(record.Record{}); return err }, 0, 6},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			l := open(t, "log", commitlog.Options{FS: disk})
			appendN(t, l, 5)
			closed := make(chan error, 1)
			startClosing := sync.OnceFunc(func() {
				go func() { closed <- l.Close() }()
				for l.Usable() == nil {
					runtime.Gosched()
				}
			})
			disk.Inject(func(vfs.Op) error { startClosing(); return nil })
			require.NoError(t, c.run(l))
			require.NoError(t, <-closed)
			for _, l := range []*commitlog.Log{l, open(t, "log", commitlog.Options{FS: disk})} {
				assert.Equal(t, []int64{c.start, c.end}, []int64{l.StartOffset(), l.EndOffset()})
			}
		})
	}
}

func TestClosedLog(t *testing.T) {
	l := open(t, t.TempDir(), commitlog.Options{})
	appendN(t, l, 2)
	r, err := l.NewReader(0)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	_, err = l.Append(record.Record{})
	require.ErrorIs(t, err, commitlog.ErrClosed)
	_, err = l.Read(0)
	require.ErrorIs(t, err, commitlog.ErrClosed)
	_, err = r.Next()
	require.ErrorIs(t, err, commitlog.ErrClosed)
	require.ErrorIs(t, l.Wait(context.Background(), 5), commitlog.ErrClosed)
	require.ErrorIs(t, l.Close(), commitlog.ErrClosed)
}

// Discard closes the log without an fsync.
func TestDiscard(t *testing.T) {
	disk, syncs := vfs.NewMem(), 0
	l := open(t, "log", commitlog.Options{FS: disk, Unsynced: func() commitlog.Unsynced {
		return commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}
	}})
	appendN(t, l, 10)
	disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpSync {
			syncs++
		}
	}
	require.NoError(t, l.Discard())
	assert.Zero(t, syncs)
	_, err := l.Append(record.Record{})
	require.ErrorIs(t, err, commitlog.ErrClosed)
	require.ErrorIs(t, l.Discard(), commitlog.ErrClosed)
}

func TestNonLogDirectoriesAreRejected(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "thesis.txt"), []byte("mine"), 0o644))
	_, err := commitlog.Open(dir, commitlog.Options{})
	var not *commitlog.NotALogError
	require.ErrorAs(t, err, &not)
	assert.Contains(t, not.Reason, "thesis.txt")
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Len(t, names, 1, "nothing was added")

	_, err = commitlog.Open(filepath.Join(dir, "thesis.txt"), commitlog.Options{})
	require.ErrorAs(t, err, &not)
	_, err = commitlog.Inspect(nil, dir)
	require.ErrorAs(t, err, &not)
}

func TestFormatIsRecordedAndChecked(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, open(t, dir, commitlog.Options{Format: record.V1}).Close())
	_, err := commitlog.Open(dir, commitlog.Options{Format: record.V2})
	var fm *commitlog.FormatMismatchError
	require.ErrorAs(t, err, &fm)
	assert.Equal(t, []int{1, 2}, []int{fm.Stored, fm.Wanted})
	assert.Equal(t, record.V1, open(t, dir, commitlog.Options{}).Format())
}

func TestSyncIntervalSyncsLater(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l, err := commitlog.Open(dir, commitlog.Options{Sync: commitlog.SyncInterval, SyncEvery: time.Second})
		require.NoError(t, err)
		appendN(t, l, 10)
		assert.Zero(t, l.Stats().Syncs)
		synctest.Sleep(2 * time.Second)
		assert.Equal(t, int64(1), l.Stats().Syncs)
		appendN(t, l, 1)
		require.NoError(t, l.Sync())
		assert.Equal(t, int64(2), l.Stats().Syncs)
		require.NoError(t, l.Close())
	})
}
