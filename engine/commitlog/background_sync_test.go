package commitlog_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// unsyncedOptions returns options for a log that acknowledges before fsync.
func unsyncedOptions(disk vfs.FS, u commitlog.Unsynced) commitlog.Options {
	return commitlog.Options{FS: disk, SegmentBytes: 7000, Unsynced: func() commitlog.Unsynced { return u }}
}

// With an fsync every 10 records, a power failure at any point loses at most nine acknowledged records and leaves a
// prefix of the log.
func TestPowerFailureLosesOnlyUnsyncedRecords(t *testing.T) {
	const limit, records = 10, 60
	disk := vfs.NewMem()
	disk.BlockSize = 512 // a simulated crash keeps or loses each 512-byte sector independently
	value := func(i int) []byte { return bytes.Repeat(fmt.Append(nil, "record ", i, " "), 1+i%70) }
	rng := rand.New(rand.NewPCG(3, 5))
	acknowledged, appended, worst := 0, 0, 0
	check := func(what string, fs *vfs.Mem) {
		l, err := commitlog.Open("log", unsyncedOptions(fs, commitlog.Unsynced{}))
		require.NoError(t, err, what)
		n := int(l.EndOffset())
		require.Greater(t, n, acknowledged-limit, what)
		require.LessOrEqual(t, n, appended, what)
		worst = max(worst, acknowledged-n)
		next := 0
		for r, err := range l.Records(0) {
			require.NoError(t, err, what)
			require.Equal(t, string(value(next)), string(r.Value), what)
			next++
		}
		require.Equal(t, n, next, what)
		_, err = l.Append(record.Record{Value: []byte("more")})
		require.NoError(t, err, what)
		require.NoError(t, l.Close(), what)
	}
	l, err := commitlog.Open("log", unsyncedOptions(disk, commitlog.Unsynced{Records: limit, Age: commitlog.NoLimit}))
	require.NoError(t, err)
	disk.After = func(op vfs.Op) {
		for c := range disk.Crashes(4, rng) {
			check(fmt.Sprintf("after %s, with %d acknowledged (%s)", op, acknowledged, c.What), c.FS)
		}
	}
	for i := range records {
		appended = i + 1
		_, err := l.Append(record.Record{Value: value(i)})
		require.NoError(t, err)
		acknowledged = i + 1
	}
	assert.Positive(t, worst, "no crash lost a record, so the test is vacuous")
	require.NoError(t, l.Close())
	// Close fsyncs every record, so none may be lost. The check tolerates limit-1 lost records, so raise the expected
	// count by that much.
	acknowledged += limit - 1
	check("after Close", disk.LosePower())
}

// The number of fsyncs follows the limits Unsynced.Records (flush.messages) and Unsynced.Age (flush.ms).
func TestUnsyncedLimitsTriggerFsyncs(t *testing.T) {
	const appends = 100
	for name, c := range map[string]struct {
		u     commitlog.Unsynced
		syncs int64
	}{
		"zero value":            {commitlog.Unsynced{}, appends},
		"every record":          {commitlog.Unsynced{Records: 1, Age: commitlog.NoLimit}, appends},
		"every tenth":           {commitlog.Unsynced{Records: 10, Age: commitlog.NoLimit}, appends / 10},
		"no limit":              {commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}, 0},
		"every second":          {commitlog.Unsynced{Records: commitlog.NoLimit, Age: time.Second}, 10},
		"whichever comes first": {commitlog.Unsynced{Records: 50, Age: time.Second}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opt := unsyncedOptions(vfs.NewMem(), c.u)
				opt.SegmentBytes = 0
				l, err := commitlog.Open("log", opt)
				require.NoError(t, err)
				for range appends { // ten appends per second
					_, err := l.Append(record.Record{Value: []byte("x")})
					require.NoError(t, err)
					time.Sleep(100 * time.Millisecond)
				}
				time.Sleep(time.Second)
				assert.InDelta(t, c.syncs, l.Stats().Syncs, 1)
				require.NoError(t, l.Close())
			})
		})
	}
}

// A transaction marker, and everything before it, is fsynced before it is acknowledged.
func TestTransactionMarkerIsAlwaysSynced(t *testing.T) {
	disk := vfs.NewMem()
	l, err := commitlog.Open("log", unsyncedOptions(disk, commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}))
	require.NoError(t, err)
	_, err = l.Append(record.Record{Value: []byte("x")})
	require.NoError(t, err)
	appendMarker(t, l, 7, true)
	after, err := commitlog.Open("log", commitlog.Options{FS: disk.LosePower()})
	require.NoError(t, err)
	assert.EqualValues(t, 2, after.EndOffset())
}

// Logs that share a committer but no fsync do not wait for each other's writes.
func TestUnsyncedLogsWriteIndependently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		opt := unsyncedOptions(disk, commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit})
		opt.Committer = commitlog.NewCommitter()
		slow, fast := open(t, "slow", opt), open(t, "fast", opt)
		for _, l := range []*commitlog.Log{slow, fast} { // a log learns its policy from its first commit
			_, err := l.Append(record.Record{Value: []byte("x")})
			require.NoError(t, err)
		}
		resume := make(chan struct{})
		disk.After = func(op vfs.Op) {
			if strings.HasPrefix(op.Name, "slow") {
				<-resume
			}
		}
		for _, l := range []*commitlog.Log{slow, fast} {
			go func() {
				_, err := l.Append(record.Record{Value: []byte("x")})
				assert.NoError(t, err)
			}()
			synctest.Wait()
		}
		assert.Equal(t, []int64{1, 2}, []int64{slow.EndOffset(), fast.EndOffset()})
		close(resume)
		synctest.Wait()
		assert.EqualValues(t, 2, slow.EndOffset())
	})
}

// Options.Unsynced needs no lock of its own, however many goroutines append.
func TestFlushPolicyIsReadByOneGoroutineAtATime(t *testing.T) {
	var reading atomic.Bool
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), Unsynced: func() commitlog.Unsynced {
		assert.False(t, reading.Swap(true))
		runtime.Gosched()
		reading.Store(false)
		return commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}
	}})
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 50 {
				_, err := l.Append(record.Record{Value: []byte("x")})
				assert.NoError(t, err)
			}
		})
	}
	all.Wait()
}

// The first append after a change to a stricter flush policy is durable.
func TestStricterFlushPolicyAppliesAtOnce(t *testing.T) {
	disk := vfs.NewMem()
	policy := commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}
	l := open(t, "log", commitlog.Options{FS: disk, Unsynced: func() commitlog.Unsynced { return policy }})
	for i := range 3 {
		if i == 2 {
			policy = commitlog.Unsynced{}
		}
		_, err := l.Append(record.Record{Value: []byte("x")})
		require.NoError(t, err)
	}
	assert.EqualValues(t, 3, open(t, "log", commitlog.Options{FS: disk.LosePower()}).EndOffset())
}

// Every append gets its own offset while the flush policy changes, and with it the way that appends are committed.
func TestAppendsWhileTheFlushPolicyChanges(t *testing.T) {
	const writers, each = 8, 200
	var calls atomic.Int64
	opt := commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 7000, Committer: commitlog.NewCommitter(), Unsynced: func() commitlog.Unsynced {
		if calls.Add(1)/7%2 == 0 {
			return commitlog.Unsynced{}
		}
		return commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit}
	}}
	logs := []*commitlog.Log{open(t, "a", opt), open(t, "b", opt), open(t, "c", opt)}
	var all sync.WaitGroup
	for w := range writers {
		all.Go(func() {
			for i := range each * len(logs) {
				l, value := logs[i%len(logs)], fmt.Append(nil, w, "-", i)
				at, err := l.Append(record.Record{Value: value})
				assert.NoError(t, err)
				r, err := l.Read(at.BaseOffset)
				assert.NoError(t, err)
				assert.Equal(t, value, r.Value)
			}
		})
	}
	all.Wait()
	for _, l := range logs {
		assert.EqualValues(t, writers*each, l.EndOffset())
	}
}

// After a failed background fsync the log must reject writes, because the next fsync would succeed although data was
// lost.
func TestFailedBackgroundSyncPoisonsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		l, err := commitlog.Open("log", unsyncedOptions(disk, commitlog.Unsynced{Records: commitlog.NoLimit, Age: time.Second}))
		require.NoError(t, err)
		_, err = l.Append(record.Record{Value: []byte("x")})
		require.NoError(t, err)
		disk.Inject(func(op vfs.Op) error {
			if op.Kind == vfs.OpSync {
				return fmt.Errorf("injected fsync failure")
			}
			return nil
		})
		synctest.Sleep(2 * time.Second)
		disk.Inject(nil)
		_, err = l.Append(record.Record{Value: []byte("y")})
		var poisoned *commitlog.PoisonedError
		require.ErrorAs(t, err, &poisoned)
		require.NoError(t, l.Close())
	})
}

// A background fsync saves the index, so recovery does not rescan the whole segment.
func TestBackgroundSyncBoundsRecoveryScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		opt := unsyncedOptions(disk, commitlog.Unsynced{Records: commitlog.NoLimit, Age: time.Second})
		opt.SegmentBytes, opt.CheckpointBytes = 0, 1000
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		for range 100 {
			_, err := l.Append(record.Record{Value: make([]byte, 100)})
			require.NoError(t, err)
		}
		time.Sleep(2 * time.Second)
		_, err = l.Append(record.Record{Value: []byte("x")})
		require.NoError(t, err)
		after, err := commitlog.Open("log", commitlog.Options{FS: disk.Kill()})
		require.NoError(t, err)
		assert.EqualValues(t, 101, after.EndOffset())
		assert.Less(t, after.Recovery().ScannedBytes, int64(200))
		require.NoError(t, after.Close())
		require.NoError(t, l.Close())
	})
}

// Deleting unsynced records must not leave the log start offset beyond the log end after a power failure.
func TestAdvanceLogStartPastUnsyncedRecords(t *testing.T) {
	for _, opt := range []commitlog.Options{
		{Sync: commitlog.SyncOS},
		{Unsynced: func() commitlog.Unsynced { return commitlog.Unsynced{Records: 100, Age: time.Hour} }},
	} {
		m := vfs.NewMem()
		opt.FS = m
		l := open(t, "log", opt)
		appendN(t, l, 5)
		require.NoError(t, l.AdvanceLogStart(5))
		opt.FS = m.LosePower()
		l = open(t, "log", opt)
		assert.Equal(t, int64(5), l.StartOffset())
		appendN(t, l, 1)
		requireValues(t, l, 5, 6)
	}
}

func TestSyncThatFallsDueDuringAnotherStillHappens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		l := open(t, "log", unsyncedOptions(disk, commitlog.Unsynced{Records: commitlog.NoLimit, Age: time.Second}))
		slow := make(chan struct{})
		disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				<-slow
			}
		}
		for range 2 {
			appendN(t, l, 1)
			time.Sleep(2 * time.Second)
		}
		close(slow)
		synctest.Wait()
		requireValues(t, open(t, "log", commitlog.Options{FS: disk.LosePower()}), 0, 2)
	})
}

// The SyncInterval policy fsyncs records within Options.SyncEvery in every format, including records appended after a
// truncation.
func TestSyncIntervalSurvivesPowerFailure(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1, record.V2} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem()
			l := open(t, "log", commitlog.Options{FS: disk, Format: format, Sync: commitlog.SyncInterval, SyncEvery: time.Second})
			for _, end := range []int{20, 10} {
				appendN(t, l, end-int(l.EndOffset()))
				synctest.Sleep(time.Second)
				requireValues(t, open(t, "log", commitlog.Options{FS: disk.LosePower()}), 0, end)

				appendN(t, l, 1) // this record is not fsynced yet, but it must survive a process crash
				requireValues(t, open(t, "log", commitlog.Options{FS: disk.Kill()}), 0, end+1)
				_, err := l.Truncate(5)
				require.NoError(t, err)
			}
		})
	}
}

// A background fsync fails while an append holds the write lock, so it cannot poison the log yet. The append's own fsync
// would succeed although earlier records were lost, and it must not be acknowledged.
func TestAppendDuringFailingBackgroundSync(t *testing.T) {
	disk, limits := vfs.NewMem(), commitlog.Unsynced{Records: 2, Age: time.Hour}
	var syncInBackground, underWriteLock func()
	l := open(t, "log", commitlog.Options{
		FS: disk,
		Unsynced: func() commitlog.Unsynced {
			if underWriteLock != nil {
				underWriteLock()
			}
			return limits
		},
		AfterFunc: func(_ time.Duration, f func()) interface{ Stop() bool } {
			syncInBackground = f
			return time.NewTimer(time.Hour)
		},
	})
	appendN(t, l, 1)
	failing, release, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
	failed := disk.Ops() + 1
	disk.Inject(vfs.FailNth(failed, syscall.EIO))
	disk.After = func(op vfs.Op) {
		if op.N == failed {
			close(failing)
			<-release
		}
	}
	go func() { defer close(done); syncInBackground() }()
	<-failing
	underWriteLock = sync.OnceFunc(func() { close(release) })
	_, err := l.Append(record.Record{Value: []byte("x")})
	assert.ErrorIs(t, err, syscall.EIO)
	<-done
}
