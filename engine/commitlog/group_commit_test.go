package commitlog_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func TestConcurrentWritersGetDistinctOffsets(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, commitlog.Options{SegmentBytes: 8 << 10})
	const writers, each = 64, 20
	seen := make([]atomic.Bool, writers*each)
	stop := make(chan struct{})
	var readers, wg sync.WaitGroup
	// A reader that runs during the appends must see contiguous offsets.
	readers.Go(func() {
		for {
			i := int64(0)
			for rec, err := range l.Records(0) {
				if !assert.NoError(t, err) || !assert.Equal(t, i, rec.Offset) {
					return
				}
				i++
			}
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	for w := range writers {
		wg.Go(func() {
			for i := range each {
				got, err := l.Append(record.Record{Value: fmt.Appendf(nil, "%d/%d", w, i)})
				if !assert.NoError(t, err) {
					return
				}
				assert.False(t, seen[got.BaseOffset].Swap(true), "offset %d twice", got.BaseOffset)
				rec, err := l.Read(got.BaseOffset)
				assert.NoError(t, err, "an acknowledged record can be read")
				assert.Equal(t, fmt.Sprintf("%d/%d", w, i), string(rec.Value))
			}
		})
	}
	wg.Wait()
	close(stop)
	readers.Wait()
	assert.Equal(t, int64(writers*each), l.Stats().Frames)
	require.NoError(t, l.Close())
	l = open(t, dir, commitlog.Options{Verify: true, Recovery: commitlog.Strict})
	assert.Equal(t, int64(writers*each), l.EndOffset())
}

// Appends that arrive during an fsync share the next one, also where they fill a segment.
func TestConcurrentWritersShareSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		l := open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 8 << 10})
		release := make(chan struct{})
		disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				<-release
			}
		}

		const writers = 256
		var all sync.WaitGroup
		for i := range writers {
			all.Go(func() {
				_, err := l.Append(record.Record{Value: value(i)})
				assert.NoError(t, err)
			})
		}
		synctest.Wait()
		close(release)
		all.Wait()

		s := l.Stats()
		assert.Equal(t, int64(writers), s.Frames)
		assert.Positive(t, s.Syncs)
		assert.Less(t, s.Syncs, s.Frames/16)
		require.NoError(t, l.Close())
	})
}

// Writers that append in a loop all share each fsync, instead of splitting into two alternating groups.
func TestEachSyncServesAllWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		l, err := commitlog.Open("log", commitlog.Options{FS: disk})
		require.NoError(t, err)
		disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				time.Sleep(time.Millisecond)
			}
		}
		const writers, each = 64, 50
		var all sync.WaitGroup
		for range writers {
			all.Go(func() {
				for i := range each {
					_, err := l.Append(record.Record{Value: value(i)})
					assert.NoError(t, err)
				}
			})
		}
		all.Wait()
		s := l.Stats()
		assert.Equal(t, int64(writers*each), s.Frames)
		assert.LessOrEqual(t, s.Rounds, int64(each+2), "only the first rounds may be partial")
		require.NoError(t, l.Close())
	})
}

// An append that arrives while a round is starting joins it, and leaves the next round with nothing to do. That round
// must not wait for Close's lock: under synctest, waiting for a mutex stops the clock, so this test would hang.
func TestEmptyRoundDoesNotWaitForClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		options := commitlog.Options{FS: disk, Committer: commitlog.NewCommitter()}
		first, second := open(t, "first", options), open(t, "second", options)
		begin := func(l *commitlog.Log) commitlog.Pending {
			b, err := commitlog.NewBatch(l.Format(), []record.Record{{Value: value(0)}}, record.Encoding{Timestamp: time.Now()}, commitlog.Limits{})
			require.NoError(t, err)
			p, err := l.Begin(b)
			require.NoError(t, err)
			return p
		}
		early := begin(first)
		begin(second)
		var late sync.Once
		disk.After = func(op vfs.Op) {
			late.Do(func() { begin(second) }) // while the round writes the first log
			if op.Kind == vfs.OpSync {
				time.Sleep(5 * time.Millisecond)
			}
		}
		_, err := early.Wait()
		require.NoError(t, err)
		assert.Equal(t, int64(2), second.EndOffset())
		require.NoError(t, second.Close())
	})
}

// A group commit normally lingers to collect more appends. It must start at once if a large batch is already queued.
func TestLargeBatchesDoNotLinger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sync = 4 * time.Millisecond
		disk := vfs.NewMem()
		l, err := commitlog.Open("log", commitlog.Options{FS: disk})
		require.NoError(t, err)
		disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				time.Sleep(sync)
			}
		}
		batch := func(size int) *commitlog.Batch {
			b, err := commitlog.NewBatch(l.Format(), []record.Record{{Value: make([]byte, size)}}, record.Encoding{Timestamp: time.Now()}, commitlog.Limits{})
			require.NoError(t, err)
			return b
		}
		alone := func(size int) time.Duration {
			for range 2 { // commit two appends together, so that the next group commit waits for two writers
				var both [2]commitlog.Pending
				for i := range both {
					both[i], err = l.Begin(batch(10))
					require.NoError(t, err)
				}
				for _, p := range both {
					_, err = p.Wait()
					require.NoError(t, err)
				}
			}
			p, err := l.Begin(batch(size))
			require.NoError(t, err)
			began := time.Now()
			_, err = p.Wait()
			require.NoError(t, err)
			return time.Since(began)
		}
		assert.Greater(t, alone(10), sync)
		assert.Equal(t, sync, alone(300_000))
		require.NoError(t, l.Close())
	})
}

// A large batch does not wait for another log's round, and is durable when it is acknowledged.
func TestLargeBatchHasItsOwnFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fsync = 4 * time.Millisecond
		disk, shared := vfs.NewMem(), commitlog.NewCommitter()
		small := open(t, "small", commitlog.Options{FS: disk, Committer: shared})
		large := open(t, "large", commitlog.Options{FS: disk, Committer: shared})
		disk.After = func(op vfs.Op) {
			if op.Kind == vfs.OpSync {
				time.Sleep(fsync)
			}
		}

		var running sync.WaitGroup
		running.Go(func() {
			_, err := small.Append(record.Record{Value: value(0)})
			assert.NoError(t, err)
		})
		synctest.Wait()
		began := time.Now()
		_, err := large.Append(record.Record{Value: make([]byte, 300_000)})
		require.NoError(t, err)

		assert.Equal(t, fsync, time.Since(began))
		running.Wait()
		disk.After = nil
	})
}

func TestLogsShareACommitter(t *testing.T) {
	c := commitlog.NewCommitter()
	var wg sync.WaitGroup
	for range 8 {
		l := open(t, t.TempDir(), commitlog.Options{Committer: c})
		wg.Go(func() {
			for i := range 50 {
				got, err := l.Append(record.Record{Value: value(i)})
				if !assert.NoError(t, err) || !assert.Equal(t, int64(i), got.BaseOffset) {
					return
				}
			}
		})
	}
	wg.Wait()
}

// While compaction is stuck replacing a segment of one log, appends to other logs still succeed.
func TestBusyLogDoesNotBlockOthers(t *testing.T) {
	c := commitlog.NewCommitter()
	slow := vfs.NewMem()
	a, err := commitlog.Open("log", commitlog.Options{FS: slow, Committer: c, SegmentBytes: 300, Now: tickingClock()})
	require.NoError(t, err)
	b, err := commitlog.Open("log", commitlog.Options{FS: vfs.NewMem(), Committer: c, SegmentBytes: 300, Now: tickingClock()})
	require.NoError(t, err)
	for i := range 20 {
		_, err := a.Append(record.Record{Key: []byte("k"), Value: value(i)})
		require.NoError(t, err)
	}
	hangs, gate := make(chan struct{}), make(chan struct{})
	var once sync.Once
	slow.After = func(op vfs.Op) {
		if op.Kind == vfs.OpRename {
			once.Do(func() { close(hangs) })
			<-gate
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		_, err := a.Compact(0)
		assert.NoError(t, err)
	})
	<-hangs
	for i := range 3 { // these appends queue behind the compaction
		wg.Go(func() {
			_, err := a.Append(record.Record{Value: value(20 + i)})
			assert.NoError(t, err)
		})
	}
	appendN(t, b, 200) // would hang if log b waited for log a
	assert.Equal(t, int64(20), a.EndOffset())
	close(gate)
	wg.Wait()
	assert.Equal(t, int64(23), a.EndOffset())
	require.NoError(t, a.Close())
	require.NoError(t, b.Close())
}
