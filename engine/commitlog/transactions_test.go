package commitlog_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func appendTransactional(t *testing.T, l *commitlog.Log, producer int64, records ...record.Record) {
	frames, err := record.V2.AppendFrames(nil, records, record.Encoding{Timestamp: baseTime, Transactional: true, Producer: &record.Producer{ID: producer}})
	require.NoError(t, err)
	_, err = l.AppendBatch(frames)
	require.NoError(t, err)
}

// appendMarker commits or aborts a producer's transaction.
func appendMarker(t *testing.T, l *commitlog.Log, producer int64, commit bool) {
	b, err := commitlog.NewMarker(record.Marker{ProducerID: producer, Commit: commit}, baseTime)
	require.NoError(t, err)
	p, err := l.Begin(b)
	require.NoError(t, err)
	_, err = p.Wait()
	require.NoError(t, err)
}

func keyed(key, value string) record.Record {
	return record.Record{Key: []byte(key), Value: []byte(value)}
}

// readFrames returns copies of all frames in l.
func readFrames(t *testing.T, l *commitlog.Log) (out []record.Frame) {
	r, err := l.NewReader(l.StartOffset())
	require.NoError(t, err)
	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		require.NoError(t, err)
		f.Bytes = slices.Clone(f.Bytes)
		out = append(out, f)
	}
}

// expectedTransactions derives the transactions from frames, as a reference implementation.
func expectedTransactions(all []record.Frame) (out []commitlog.Transaction) {
	open := map[int64]int64{}
	for _, f := range all {
		if !f.Attributes.Transactional() {
			continue
		}
		first, is := open[f.ProducerID]
		m, ends := f.Marker()
		switch {
		case ends && is:
			out = append(out, commitlog.Transaction{ProducerID: f.ProducerID, First: first, Last: f.BaseOffset, Aborted: !m.Commit})
			delete(open, f.ProducerID)
		case !ends && !is:
			open[f.ProducerID] = f.BaseOffset
		}
	}
	for id, first := range open {
		out = append(out, commitlog.Transaction{ProducerID: id, First: first, Last: -1})
	}
	return out
}

// checkTransactions compares the log's transaction state with expectedTransactions.
func checkTransactions(t *testing.T, l *commitlog.Log, highWatermarks ...int64) {
	all := expectedTransactions(readFrames(t, l))
	start, end := l.StartOffset(), l.EndOffset()
	for _, hw := range append(highWatermarks, end) {
		want := hw
		for _, x := range all {
			if x.Last < 0 || x.Last >= hw {
				want = min(want, x.First)
			}
		}
		got, err := l.StableOffset(hw)
		require.NoError(t, err)
		require.Equal(t, want, got, "below %d of %v", hw, all)
	}
	for _, r := range [][2]int64{{start, end}, {start, (start + end) / 2}, {(start + end) / 2, end}, {(start + end) / 2, (start+end)/2 + 1}} {
		var want []commitlog.Transaction
		for _, x := range all {
			if x.Aborted && x.Last >= r[0] && x.First < r[1] {
				want = append(want, x)
			}
		}
		got, err := l.Aborted(r[0], r[1])
		require.NoError(t, err)
		require.Equal(t, want, got, "in %v", r)
	}
	openTxns, err := l.OpenTransactions()
	require.NoError(t, err)
	for _, x := range all {
		if x.Last < 0 {
			assert.Contains(t, openTxns, x)
		}
	}
}

// Transaction state stays correct across segment rolls, truncations, restarts, crashes and replication.
func TestTransactionStateMatchesFrames(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 1))
		disk := vfs.NewMem()
		opt := commitlog.Options{FS: disk, SegmentBytes: 400, IndexBytes: 100}
		l := open(t, "log", opt)
		for range 80 {
			producer := rng.Int64N(3)
			switch rng.IntN(12) {
			case 0:
				if to := l.EndOffset() - rng.Int64N(6); to > l.StartOffset() {
					_, err := l.Truncate(to)
					require.NoError(t, err)
				}
			case 1:
				require.NoError(t, l.Close())
				l = open(t, "log", opt)
			case 2:
				disk = disk.LosePower()
				opt.FS = disk
				l = open(t, "log", opt)
			case 3, 4:
				appendMarker(t, l, producer, rng.IntN(2) == 0)
			case 5, 6:
				appendN(t, l, 1)
			default:
				appendTransactional(t, l, producer, slices.Repeat([]record.Record{keyed("k", "v")}, 1+rng.IntN(3))...)
			}
			if rng.IntN(4) == 0 {
				checkTransactions(t, l)
			}
		}
		checkTransactions(t, l)
		require.NoError(t, l.Close())
		l = open(t, "log", opt)
		checkTransactions(t, l, l.StartOffset(), l.EndOffset()/3, l.EndOffset()/2, l.EndOffset()*2/3) // check at four increasing high watermarks
		replica := open(t, "replica", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 700})
		for replica.EndOffset() < l.EndOffset() {
			c, err := l.ReadChunk(replica.EndOffset(), l.EndOffset(), 300)
			require.NoError(t, err)
			_, err = replica.AppendReplica(c.Frames, c.Epoch)
			require.NoError(t, err)
		}
		checkTransactions(t, replica)
		require.NoError(t, replica.Close())
		require.NoError(t, l.Close())
	}
}

// During compaction, only a committed record replaces earlier records with its key. Aborted records are removed, and
// records of open transactions are kept.
func TestCompactionOfTransactions(t *testing.T) {
	now := baseTime
	l := open(t, t.TempDir(), commitlog.Options{SegmentBytes: 300, Now: func() time.Time { return now }})
	_, err := l.Append(keyed("a", "1"), keyed("b", "1"), keyed("c", "1"), keyed("d", "1"))
	require.NoError(t, err)
	appendTransactional(t, l, 1, keyed("a", "2"), keyed("a", "3"))
	appendMarker(t, l, 1, true)
	appendTransactional(t, l, 1, keyed("b", "2"))
	appendMarker(t, l, 1, false)
	appendTransactional(t, l, 2, keyed("c", "2"))
	for i := range 3 { // append enough to roll the earlier records into closed segments
		_, err := l.Append(keyed(fmt.Sprint("x", i), string(make([]byte, 250))))
		require.NoError(t, err)
	}
	check := func(markers int) {
		_, err := l.Compact(time.Hour)
		require.NoError(t, err)
		got := map[string]string{}
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			if r.Key[0] != 'x' {
				got[fmt.Sprintf("%s at %d", r.Key, r.Offset)] = string(r.Value)
			}
		}
		assert.Equal(t, map[string]string{"b at 1": "1", "c at 2": "1", "d at 3": "1", "a at 5": "3", "c at 9": "2"}, got)
		n := 0
		for _, f := range readFrames(t, l) {
			if _, is := f.Marker(); is {
				n++
			}
		}
		assert.Equal(t, markers, n)
		stable, err := l.StableOffset(l.EndOffset())
		require.NoError(t, err)
		assert.EqualValues(t, 9, stable)
		require.NoError(t, l.Verify())
	}
	check(2)
	now = now.Add(2 * time.Hour)
	check(1) // only one marker remains, because the abort marker has expired

	appendMarker(t, l, 2, true)
	_, err = l.Append(keyed("x", string(make([]byte, 300))))
	require.NoError(t, err)
	_, err = l.Compact(time.Hour)
	require.NoError(t, err)
	got := []string{}
	for r, err := range l.Records(0) {
		require.NoError(t, err)
		if r.Key[0] != 'x' {
			got = append(got, string(r.Key)+string(r.Value))
		}
	}
	assert.Equal(t, []string{"b1", "d1", "a3", "c2"}, got)
}

// Only brokers may write control batches.
func TestClientMarkersAreRejected(t *testing.T) {
	frame, err := record.Marker{ProducerID: 1, Commit: true}.AppendFrame(nil, baseTime)
	require.NoError(t, err)
	_, err = commitlog.ParseBatch(record.V2, frame, commitlog.Limits{})
	fe, ok := errors.AsType[*record.FrameError](err)
	require.True(t, ok, "%v", err)
	assert.Equal(t, "attributes", fe.Field)
}

// Transaction state is still correct after repairing a log that has lost its checkpoint file.
func TestTransactionsAfterARepair(t *testing.T) {
	m := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: m, SegmentBytes: 400})
	for i := range 12 {
		appendTransactional(t, l, 1, keyed("k", "v"))
		appendMarker(t, l, 1, i%2 == 0)
	}
	require.NoError(t, l.Close())
	require.NoError(t, m.Remove("log/checkpoint"))
	checkTransactions(t, repair(t, m, "the checkpoint is gone"))
}

// A truncation invalidates the transaction state. Concurrent readers must still get the right last stable offset.
func TestTransactionsDuringTruncations(t *testing.T) {
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 1000})
	_, err := l.Append(keyed("a", "1"))
	require.NoError(t, err)
	appendTransactional(t, l, 1, keyed("a", "2"))
	safe := l.EndOffset()
	var reader sync.WaitGroup
	var done atomic.Bool
	reader.Go(func() {
		for !done.Load() {
			stable, err := l.StableOffset(safe)
			if !assert.NoError(t, err) || !assert.EqualValues(t, 1, stable) {
				return
			}
		}
	})
	for range 200 {
		appendTransactional(t, l, 2, keyed("b", "1"))
		_, err := l.Truncate(safe)
		require.NoError(t, err)
	}
	done.Store(true)
	reader.Wait()
}
