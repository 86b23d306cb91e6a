package commitlog_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// producerWorkload generates batches from idempotent and transactional producers.
type producerWorkload struct {
	t    *testing.T
	rng  *rand.Rand
	next map[int64]int32
}

func (w *producerWorkload) write(l *commitlog.Log, id int64, producerEpoch int16) {
	if w.next == nil {
		w.next = map[int64]int32{}
	}
	n := 1 + w.rng.IntN(3)
	records := make([]record.Record, n)
	for i := range records {
		records[i] = record.Record{Key: []byte("k"), Value: make([]byte, w.rng.IntN(40))}
	}
	if id%3 == 0 && w.rng.IntN(3) == 0 {
		appendMarker(w.t, l, id, w.rng.IntN(2) == 0)
		return
	}
	frames, err := record.V2.AppendFrames(nil, records, record.Encoding{
		Timestamp: baseTime, Producer: &record.Producer{ID: id, Epoch: producerEpoch, BaseSequence: w.next[id]}, Transactional: id%3 == 0,
	})
	require.NoError(w.t, err)
	_, err = l.AppendBatch(frames)
	require.NoError(w.t, err)
	w.next[id] += int32(n)
}

// describeProducers summarizes the producer state that a leader would rebuild from l.
func describeProducers(t *testing.T, l *commitlog.Log) map[int64]string {
	type state struct {
		epoch int16
		open  bool
		last  []string
	}
	all := map[int64]*state{}
	before := int64(-1)
	require.NoError(t, l.ProducerBatches(func(b commitlog.ProducerBatch, at commitlog.Appended) {
		require.Greater(t, at.BaseOffset, before, "batches must be in offset order")
		before = at.BaseOffset
		s := all[b.ID]
		if s == nil || s.epoch != b.Epoch {
			s = &state{epoch: b.Epoch}
			all[b.ID] = s
		}
		if b.Marker {
			s.open = false
			return
		}
		s.open = s.open || b.Transactional
		s.last = append(s.last, fmt.Sprintf("%d-%d at %d-%d", b.First, b.Last, at.BaseOffset, at.LastOffset))
		s.last = s.last[max(0, len(s.last)-5):]
	}))
	out := map[int64]string{}
	for id, s := range all {
		out[id] = fmt.Sprint(s.epoch, s.open, s.last)
	}
	return out
}

// withoutSnapshots opens a copy of the log with its producer snapshots removed.
func withoutSnapshots(t *testing.T, disk *vfs.Mem) *commitlog.Log {
	disk = disk.Kill()
	names, err := disk.ReadDir("log")
	require.NoError(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".producers") {
			require.NoError(t, disk.Remove("log/"+name))
		}
	}
	return open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 1000})
}

// Across restarts, crashes and truncations, snapshots give the same producer state as a full replay.
func TestProducerSnapshotsMatchFullReplay(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	snapshots := 0
	for seed := range uint64(30) {
		w := &producerWorkload{t: t, rng: rand.New(rand.NewPCG(seed, 3))}
		disk := vfs.NewMem()
		opt := commitlog.Options{FS: disk, SegmentBytes: 1000}
		l := open(t, "log", opt)
		leader := int32(1)
		require.NoError(t, l.StartEpoch(leader))
		for range 60 {
			for range 1 + w.rng.IntN(10) {
				w.write(l, int64(w.rng.IntN(7)), int16(leader/8))
			}
			switch w.rng.IntN(8) {
			case 0:
				require.NoError(t, l.Close())
				l = open(t, "log", opt)
			case 1: // simulate a crash
				disk = disk.LosePower()
				opt.FS = disk
				l = open(t, "log", opt)
			case 2:
				_, err := l.Truncate(l.EndOffset() - w.rng.Int64N(min(30, l.EndOffset())))
				require.NoError(t, err)
				leader++
				require.NoError(t, l.StartEpoch(leader))
			case 3:
				require.NoError(t, l.SnapshotProducers())
			case 4:
				assert.Equal(t, describeProducers(t, withoutSnapshots(t, disk)), describeProducers(t, l), "seed %d", seed)
			}
		}
		require.Equal(t, describeProducers(t, withoutSnapshots(t, disk)), describeProducers(t, l), "seed %d", seed)
		names, err := disk.ReadDir("log")
		require.NoError(t, err)
		n := strings.Count(strings.Join(names, " "), ".producers")
		assert.LessOrEqual(t, n, 3)
		snapshots += n
	}
	assert.Greater(t, snapshots, 30)
}

// With a valid snapshot, loading producer state reads only the active segment. With corrupt snapshots, it replays the
// whole log.
func TestProducersAreKnownWithoutReadingTheWholeLog(t *testing.T) {
	disk := vfs.NewMem()
	opt := commitlog.Options{FS: disk, SegmentBytes: 1000}
	l := open(t, "log", opt)
	w := &producerWorkload{t: t, rng: rand.New(rand.NewPCG(1, 1))}
	for range 100 {
		w.write(l, 1, 0)
	}
	want := describeProducers(t, l)
	require.NoError(t, l.Close())
	corruption := func(disk *vfs.Mem, name string) {
		f, err := disk.Open("log/" + name)
		require.NoError(t, err)
		_, err = f.WriteAt([]byte{0xff}, 70)
		require.NoError(t, err)
		require.NoError(t, f.Sync())
		require.NoError(t, f.Close())
	}
	first := commitlog.SegmentName(0) + ".log"

	corrupted := disk.Kill()
	corruption(corrupted, first)
	opt.FS = corrupted
	l = open(t, "log", opt)
	assert.Equal(t, want, describeProducers(t, l))
	require.NoError(t, l.Close())

	names, err := disk.ReadDir("log")
	require.NoError(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".producers") {
			corruption(disk, name)
		}
	}
	whole := disk.Kill()
	opt.FS = whole
	l = open(t, "log", opt)
	assert.Equal(t, want, describeProducers(t, l), "the state is rebuilt from the segments")

	corruption(disk, first)
	opt.FS = disk
	l = open(t, "log", opt)
	err = l.ProducerBatches(func(commitlog.ProducerBatch, commitlog.Appended) {})
	assert.ErrorContains(t, err, first, "the replay must report the corrupt segment")
}

// Stale producer snapshots, which earlier releases left behind when they truncated a log, must be ignored.
func TestStaleProducerSnapshotIsIgnored(t *testing.T) {
	disk := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 1000})
	w := &producerWorkload{t: t, rng: rand.New(rand.NewPCG(1, 2))}
	require.NoError(t, l.StartEpoch(1))
	for range 40 {
		w.write(l, 1, 0)
	}
	stale := map[string][]byte{}
	for _, name := range disk.Files("log") {
		if strings.HasSuffix(name, ".producers") {
			data, err := vfs.ReadFile(disk, name, 1<<20)
			require.NoError(t, err)
			stale[name] = data
		}
	}
	require.NotEmpty(t, stale)
	_, err := l.Truncate(1)
	require.NoError(t, err)
	require.NoError(t, l.StartEpoch(2))
	for l.EndOffset() < 200 {
		w.write(l, 2, 0)
	}
	require.NoError(t, l.Close())
	for _, name := range disk.Files("log") {
		if strings.HasSuffix(name, ".producers") {
			require.NoError(t, disk.Remove(name))
		}
	}
	for name, data := range stale {
		require.NoError(t, vfs.WriteNew(disk, name, data))
	}
	l = open(t, "log", commitlog.Options{FS: disk, SegmentBytes: 1000})
	assert.Equal(t, describeProducers(t, withoutSnapshots(t, disk)), describeProducers(t, l))
}
