package lesson

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/lab/measure"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func openLog(tb testing.TB, options commitlog.Options) *commitlog.Log {
	dir := "log"
	if _, inMemory := options.FS.(*vfs.Mem); !inMemory {
		dir = tb.TempDir()
	}

	log := lab.Must(commitlog.Open(dir, options))
	tb.Cleanup(func() { require.NoError(tb, log.Close()) })
	return log
}

func slowFsync(op vfs.Op) {
	if op.Kind == vfs.OpSync {
		time.Sleep(10 * time.Millisecond)
	}
}

// oneAtATime serializes the calls of f. It uses a channel, since a mutex stops virtual time.
func oneAtATime(f func()) func() {
	busy := make(chan struct{}, 1)
	return func() {
		busy <- struct{}{}
		f()
		<-busy
	}
}

func TestL16_TheEngineQueuesLikeTheModel(t *testing.T) {
	for _, c := range []struct {
		name  string
		disk  Disk
		rate  int
		share bool
	}{
		{"below capacity", healthy, 80, false},
		{"overload", healthy, 125, false},
		{"overload", healthy, 125, true},
		{"stall", stalling, 80, false},
		{"stall", stalling, 80, true},
	} {
		t.Run(fmt.Sprintf("%s, share=%t", c.name, c.share), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				appendOne := appender(t, c.disk)
				if !c.share {
					appendOne = oneAtATime(appendOne)
				}

				got := measure.Schedule(float64(c.rate), 10*time.Second, appendOne)
				want := model(c.disk, c.rate, c.share)

				// Unlike the model, the engine lingers briefly before a round.
				for _, p := range []int{50, 99, 100} {
					require.InDelta(t, percentileMs(want, p), percentileMs(got, p), 2, "p%d", p)
				}
			})
		})
	}
}

func TestL16_TheSolutionWaitsForAtMostTwoFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const flushTime = 10 * time.Millisecond
		commit := groupAnswer(func() { time.Sleep(flushTime) })

		open := measure.Schedule(10_000, time.Second/4, commit)
		require.LessOrEqual(t, slices.Max(open), 2*flushTime)

		_, closed := measure.Loop(64, time.Second/4, func(int) { commit() })
		require.LessOrEqual(t, slices.Max(closed), 2*flushTime)
	})
}

// joinNext is a correct group commit: the second flush that it joins starts after the call.
func joinNext(flush func()) func() {
	commit := joinRunning(flush)
	return func() {
		commit()
		commit()
	}
}

func noCommit(func()) func() { return func() {} }

func TestL16_OnlyTheNextFlushCoversAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.EqualValues(t, 8, engineSurvivors(t, commitlog.SyncAlways, noCommit))
		require.EqualValues(t, 8, engineSurvivors(t, commitlog.SyncOS, joinNext))
		require.EqualValues(t, 1, engineSurvivors(t, commitlog.SyncOS, joinRunning),
			"control: the running flush covers only the first record")
	})
}

// engineSurvivors has eight writers append to a real log and commit, all within the time of one
// fsync. It then cuts the power, and counts the records that recovery finds.
func engineSurvivors(
	t *testing.T, policy commitlog.SyncPolicy, newCommit func(func()) func(),
) int64 {
	disk := vfs.NewMem()
	log := openLog(t, commitlog.Options{FS: disk, Sync: policy})
	if policy == commitlog.SyncAlways {
		disk.After = slowFsync
	}

	commit := newCommit(func() {
		lab.Check(log.Sync())
		time.Sleep(10 * time.Millisecond) // outside Sync, which blocks appends
	})

	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() {
			lab.Must(log.Append(small))
			commit()
		})
		time.Sleep(time.Millisecond)
	}
	writers.Wait()

	return openLog(t, commitlog.Options{FS: disk.LosePower()}).EndOffset()
}

func TestL16_WritersAndBatchesShareFsyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.LessOrEqual(t, countFsyncs(t, 64, 1), 2)
		require.Equal(t, 1, countFsyncs(t, 1, 64))
		require.Equal(t, 64, countFsyncs(t, 1, 1),
			"control: without concurrency or batching, each record needs an fsync")
	})
}

// countFsyncs appends 64 records in all.
func countFsyncs(t *testing.T, writers, batchSize int) int {
	disk := vfs.NewMem()
	disk.After = slowFsync
	log := openLog(t, commitlog.Options{FS: disk})

	var running sync.WaitGroup
	for range writers {
		running.Go(func() {
			for range 64 / writers / batchSize {
				lab.Must(log.Append(slices.Repeat([]record.Record{small}, batchSize)...))
			}
		})
	}
	running.Wait()

	return int(log.Stats().Syncs)
}

func TestL16_OnlyAReadDetectsCorruption(t *testing.T) {
	log := openLog(t, commitlog.Options{})
	lab.Must(log.Append(record.Record{Value: []byte("gate B7")}))

	path := filepath.Join(log.Dir(), commitlog.SegmentName(0)+".log")
	segment := lab.Must(os.OpenFile(path, os.O_RDWR, 0))
	defer segment.Close()
	lab.Must(segment.WriteAt([]byte("6"), log.Bytes()-2)) // the last byte counts the headers

	require.Contains(t, sendFile(segment, log.Bytes()), "gate B6",
		"control: without verification the wrong value is served")

	_, err := log.Read(0)
	require.ErrorAs(t, err, new(*commitlog.CorruptionError))
}

// sendFile copies n bytes of file to a TCP connection, for which Go uses sendfile, and returns
// what arrives.
func sendFile(file *os.File, n int64) string {
	listener := lab.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	consumer := lab.Must(net.Dial("tcp", listener.Addr().String()))
	defer consumer.Close()

	broker := lab.Must(listener.Accept())
	lab.Must(io.CopyN(broker, file, n))
	lab.Check(broker.Close())

	return string(lab.Must(io.ReadAll(consumer)))
}
