package commitlog_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"strings"
	"sync"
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

func TestRetentionBySizeKeepsAtLeastTheLimit(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		dir := t.TempDir()
		// The test writes 100 small records into 2 KB segments, and then applies a retention limit of 3 KB.
		l := open(t, dir, commitlog.Options{Format: f, SegmentBytes: 2000})
		appendN(t, l, 100)
		n, err := l.Retain(commitlog.Retention{Bytes: 3000})
		require.NoError(t, err)
		if f == record.V2 {
			require.Positive(t, n)
		}
		in, err := commitlog.Inspect(nil, dir)
		require.NoError(t, err)
		total := int64(0)
		for _, s := range in.Segments {
			total += s.Used
		}
		if n > 0 {
			assert.GreaterOrEqual(t, total, int64(3000))
			assert.Less(t, total, int64(3000+2000))
		}
		start := l.StartOffset()
		assert.Equal(t, in.Segments[0].Base, start)
		requireValues(t, l, int(start), 100)
		require.NoError(t, l.Close())
		l = open(t, dir, commitlog.Options{})
		assert.Equal(t, start, l.StartOffset(), "the start is remembered")
		requireValues(t, l, int(start), 100)
	})
}

func TestRetentionByAgeUsesTheNewestRecord(t *testing.T) {
	now := baseTime
	l := open(t, t.TempDir(), commitlog.Options{SegmentBytes: 160, Now: func() time.Time { return now }})
	for i := range 10 { // two records per segment, an hour apart
		now = baseTime.Add(time.Duration(i) * time.Hour)
		appendN(t, l, 1)
	}
	for _, c := range []struct {
		age   time.Duration
		start int64
	}{{100 * time.Hour, 0}, {8*time.Hour + 1, 0}, {7*time.Hour + 1, 2}, {6*time.Hour + 1, 2}, {6*time.Hour - 1, 4}, {time.Nanosecond, 8}} {
		_, err := l.Retain(commitlog.Retention{Age: c.age})
		require.NoError(t, err)
		assert.Equal(t, c.start, l.StartOffset(), "%s", c.age)
	}
	now = baseTime.AddDate(1, 0, 0)
	_, err := l.Retain(commitlog.Retention{Age: time.Hour, Bytes: 1})
	require.NoError(t, err)
	assert.Equal(t, int64(8), l.StartOffset(), "the active segment stays, however old")
	requireValues(t, l, 8, 10)
}

// Records stamped while the clock was a year behind must not expire before the records that precede them.
func TestRetentionIsNotFooledByAClockThatWentBack(t *testing.T) {
	now := baseTime
	l := open(t, t.TempDir(), commitlog.Options{SegmentBytes: 160, Now: func() time.Time { return now }})
	appendN(t, l, 4)
	now = baseTime.AddDate(-1, 0, 0)
	appendN(t, l, 4)
	now = baseTime.Add(time.Hour)
	appendN(t, l, 4)
	n, err := l.Retain(commitlog.Retention{Age: 24 * time.Hour})
	require.NoError(t, err)
	assert.Zero(t, n)
	now = baseTime.AddDate(-2, 0, 0)
	n, err = l.Retain(commitlog.Retention{Age: 24 * time.Hour})
	require.NoError(t, err)
	assert.Zero(t, n, "nothing expires while the clock is behind")
}

// A reader whose position was deleted or truncated gets an error with the new start and end offsets, and never sees
// stale data.
func TestReadersInARemovedPartLearnTheBounds(t *testing.T) {
	l := open(t, t.TempDir(), commitlog.Options{SegmentBytes: 160})
	appendN(t, l, 12)
	front, err := l.NewReader(0)
	require.NoError(t, err)
	_, err = front.Next()
	require.NoError(t, err)
	back, err := l.NewReader(9)
	require.NoError(t, err)
	_, err = back.Next()
	require.NoError(t, err)

	_, err = l.Retain(commitlog.Retention{Bytes: 500})
	require.NoError(t, err)
	var oor *commitlog.OffsetOutOfRangeError
	_, err = front.Next()
	require.ErrorAs(t, err, &oor)
	assert.Equal(t, commitlog.OffsetOutOfRangeError{Offset: 1, Start: l.StartOffset(), End: 12}, *oor)

	to, err := l.Truncate(9)
	require.NoError(t, err)
	assert.Equal(t, int64(9), to)
	_, err = back.Next()
	require.ErrorAs(t, err, &oor)
	assert.Equal(t, int64(9), oor.End)
	for i := range 4 { // append new records at the truncated offsets
		got, err := l.Append(record.Record{Value: fmt.Appendf(nil, "new %d", i)})
		require.NoError(t, err)
		require.Equal(t, int64(9+i), got.BaseOffset)
	}
	f, err := back.Next()
	require.NoError(t, err)
	rs, err := f.Records()
	require.NoError(t, err)
	assert.Equal(t, "new 1", string(rs[0].Value), "the new record at offset 10")
}

func TestTruncate(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		for to := range 21 {
			dir, fsys := t.TempDir(), vfs.OS
			if to%7 != 0 { // a real fsync is slow on macOS
				fsys = vfs.NewMem()
			}
			l := open(t, dir, commitlog.Options{FS: fsys, Format: f, SegmentBytes: 200})
			appendN(t, l, 20)
			got, err := l.Truncate(int64(to))
			require.NoError(t, err)
			require.Equal(t, int64(to), got)
			requireValues(t, l, 0, to)
			appendN(t, l, 3)
			requireValues(t, l, 0, to+3)
			require.NoError(t, l.Close())
			l = open(t, dir, commitlog.Options{FS: fsys, Verify: true, Recovery: commitlog.Strict})
			requireValues(t, l, 0, to+3)
		}
		l := open(t, t.TempDir(), commitlog.Options{Format: f})
		for _, bad := range []int64{-1, 1} {
			_, err := l.Truncate(bad)
			var oor *commitlog.OffsetOutOfRangeError
			require.ErrorAs(t, err, &oor)
		}
	})
}

func TestCompactionKeepsTheLastRecordOfEachKey(t *testing.T) {
	for _, compression := range []record.Compression{record.None, record.Zstd} {
		dir := t.TempDir()
		now := baseTime
		opt := commitlog.Options{SegmentBytes: 600, Compression: compression, Now: func() time.Time { return now }}
		l := open(t, dir, opt)
		put := func(key string, value []byte) int64 {
			now = now.Add(time.Minute)
			var k []byte
			if key != "" {
				k = []byte(key)
			}
			at, err := l.Append(record.Record{Key: k, Value: value})
			require.NoError(t, err)
			return at.BaseOffset
		}
		last := map[string]int64{}
		keyless := map[int64]bool{}
		for i := range 60 {
			if i%10 == 9 {
				keyless[put("", value(i))] = true
				continue
			}
			key := fmt.Sprintf("airport %d", i%4)
			last[key] = put(key, value(i))
		}
		last["gone"] = put("gone", value(60))
		last["gone"] = put("gone", nil)
		for i := range 20 { // append enough to roll the earlier records into closed segments
			put(fmt.Sprintf("filler %d", i), value(i))
		}
		c, err := l.Compact(24 * time.Hour)
		require.NoError(t, err)
		assert.Positive(t, c.Removed)
		assert.Less(t, c.After, c.Before)
		check := func(tombstone bool) {
			require.NoError(t, l.Verify())
			seen := map[int64]bool{}
			for rec, err := range l.Records(0) {
				require.NoError(t, err)
				seen[rec.Offset] = true
				if offset, ok := last[string(rec.Key)]; ok && rec.Offset < 62 {
					assert.Equal(t, offset, rec.Offset, "only the last %s", rec.Key)
				}
			}
			for key, offset := range last {
				assert.Equal(t, tombstone || key != "gone", seen[offset], key)
			}
			for offset := range keyless {
				assert.True(t, seen[offset], "keyless records stay")
			}
			assert.Equal(t, int64(82), l.EndOffset())
		}
		check(true)
		r, err := l.NewReader(0)
		require.NoError(t, err)
		// Check that there are no offset gaps between batches. Unlike in Kafka, compaction fills such gaps with empty
		// batches.
		for next := int64(0); ; {
			f, err := r.Next()
			if err == io.EOF {
				break
			}
			require.NoError(t, err)
			require.Equal(t, next, f.BaseOffset)
			next = f.NextOffset()
		}
		now = now.Add(48 * time.Hour)
		_, err = l.Compact(24 * time.Hour)
		require.NoError(t, err)
		check(false)
		again, err := l.Compact(24 * time.Hour)
		require.NoError(t, err)
		assert.Zero(t, again.Segments, "a compacted log has nothing to compact")
		require.NoError(t, l.Close())
		opt.Verify, opt.Recovery = true, commitlog.Strict
		l = open(t, dir, opt)
		check(false)
		rec, err := l.Read(0)
		require.NoError(t, err)
		assert.Positive(t, rec.Offset, "reading a removed offset gives the next record that is left")
	}
}

func TestCompactionOfFormat1LeavesGapsAndFormat0IsRefused(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, commitlog.Options{Format: record.V1, SegmentBytes: 200})
	for i := range 30 {
		_, err := l.Append(record.Record{Key: []byte("k"), Value: value(i)})
		require.NoError(t, err)
	}
	_, err := l.Compact(0)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	l = open(t, dir, commitlog.Options{Verify: true})
	n := 0
	for _, err := range l.Records(0) {
		require.NoError(t, err)
		n++
	}
	assert.Less(t, n, 8)
	l0 := open(t, t.TempDir(), commitlog.Options{Format: record.V0})
	_, err = l0.Compact(0)
	require.True(t, errors.Is(err, record.ErrUnsupported))
}

// Compaction, retention and Verify run concurrently with appends and reads. This is most useful with -race.
func TestConcurrentMaintenance(t *testing.T) {
	perWriter := 100
	if testmode.Exhaustive {
		perWriter = 300
	}

	l := open(t, t.TempDir(), commitlog.Options{SegmentBytes: 2000})
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for w := range 3 {
		wg.Go(func() {
			for i := range perWriter {
				_, err := l.Append(record.Record{Key: fmt.Appendf(nil, "%d", i%10), Value: fmt.Appendf(nil, "%d of %d", i, w)})
				assert.NoError(t, err)
			}
		})
	}
	var others sync.WaitGroup
	others.Go(func() {
		for {
			for rec, err := range l.Records(l.StartOffset()) {
				var oor *commitlog.OffsetOutOfRangeError
				if err != nil && !errors.As(err, &oor) {
					assert.NoError(t, err)
				}
				_ = rec
			}
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	others.Go(func() {
		for i := 0; ; i++ {
			var err error
			switch i % 3 {
			case 0:
				_, err = l.Compact(0)
			case 1:
				_, err = l.Retain(commitlog.Retention{Bytes: 8000})
			case 2:
				err = l.Verify()
				if _, ok := errors.AsType[*commitlog.CorruptionError](err); ok {
					assert.NoError(t, err)
				}
				err = nil // ignore the error, because retention may close a file while Verify is reading it
			}
			assert.NoError(t, err)
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	wg.Wait()
	close(stop)
	others.Wait()
	require.NoError(t, l.Verify())
	assert.Equal(t, int64(3*perWriter), l.EndOffset())
}

// A record with a timestamp in the year 2200 does not block retention.
func TestRetentionDoesNotWaitForTheFuture(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	opt := commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 200, Now: func() time.Time { return now }}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for i := range 9 {
		at := now
		if i == 1 {
			at = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
		}
		_, err := l.Append(record.Record{Timestamp: at, Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	// Reopen the log, to check that retention still dates the record by its append time after a restart.
	require.NoError(t, l.Close())
	l, err = commitlog.Open("log", opt)
	require.NoError(t, err)
	n, err := l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	require.Zero(t, n, "the segment was just written")
	now = now.Add(2 * time.Hour)
	n, err = l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	require.Positive(t, n)
	require.Greater(t, l.StartOffset(), int64(1))
}

// Size-based retention deletes a corrupt segment without reading it.
func TestRetentionBySizeDeletesCorruptSegments(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 200}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for i := range 12 {
		_, err := l.Append(record.Record{Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	require.NoError(t, l.Close())
	first := filepath.Join("log", commitlog.SegmentName(0))
	m.Edit(first+".log", func(b []byte) []byte { b[65] ^= 1; return b })
	require.NoError(t, m.Remove(first+".index"))
	l, err = commitlog.Open("log", opt)
	require.NoError(t, err)
	n, err := l.Retain(commitlog.Retention{Bytes: 250})
	require.NoError(t, err)
	require.Positive(t, n)
	require.NoError(t, l.Verify())
	_, err = l.Retain(commitlog.Retention{Age: time.Nanosecond})
	require.NoError(t, err)
}

// Segments written while the clock was 70 years ahead expire together with the segments that follow them.
func TestRetentionAfterAClockThatWasAhead(t *testing.T) {
	now := baseTime.AddDate(70, 0, 0)
	opt := commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 160, Now: func() time.Time { return now }}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	appendN(t, l, 5)
	require.NoError(t, l.Close())
	now = baseTime
	l, err = commitlog.Open("log", opt)
	require.NoError(t, err)
	rolled, err := l.Roll(time.Hour)
	require.NoError(t, err)
	assert.True(t, rolled, "a segment dated far in the future must roll")
	n, err := l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	assert.Zero(t, n, "the segments' real age is still unknown")
	appendN(t, l, 4)
	now = now.Add(59 * time.Minute)
	n, err = l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	assert.Zero(t, n)
	now = now.Add(2 * time.Minute)
	_, err = l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	assert.Equal(t, int64(7), l.StartOffset())
	requireValues(t, l, 7, 9)
	require.NoError(t, l.Close())
}

func TestRetentionOnAFullDisk(t *testing.T) {
	m := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: m, SegmentBytes: 160})
	appendN(t, l, 10)
	room := false
	m.Before = func(op vfs.Op) error {
		room = room || op.Kind == vfs.OpRemove
		if !room && (op.Kind == vfs.OpCreate || op.Kind == vfs.OpWrite) {
			return syscall.ENOSPC
		}
		return nil
	}
	n, err := l.Retain(commitlog.Retention{Bytes: 200})
	require.NoError(t, err)
	assert.Positive(t, n)
	appendN(t, l, 1)
	requireValues(t, l, int(l.StartOffset()), 11)
}

// Retention frees space in a log that rejects appends after ENOSPC, without making the failed append readable.
func TestRetentionOfALogThatFilledTheDisk(t *testing.T) {
	// The disk fills up during a write, during an fsync, or while a new segment is being created.
	for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpSync, vfs.OpCreate} {
		m := vfs.NewMem()
		opt := commitlog.Options{FS: m, SegmentBytes: 160, Now: tickingClock()}
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		appendN(t, l, 10)
		retains, room := false, false
		full := func(op vfs.Op) error {
			room = room || retains && op.Kind == vfs.OpRemove
			if !room && op.Kind == kind && (kind != vfs.OpCreate || !strings.HasSuffix(op.Name, ".log")) {
				return syscall.ENOSPC
			}
			return nil
		}
		m.Before = full
		_, err = l.Append(record.Record{Value: value(10)})
		require.ErrorIs(t, err, syscall.ENOSPC)
		if kind == vfs.OpWrite { // also restart while the disk is full
			require.NoError(t, l.Close())
			killed := m.Kill()
			killed.Before, opt.FS = full, killed
			l, err = commitlog.Open("log", opt)
			require.NoError(t, err)
			require.Error(t, l.Usable())
		}
		retains = true
		n, err := l.Retain(commitlog.Retention{Age: time.Nanosecond})
		require.NoError(t, err)
		require.Positive(t, n)
		requireValues(t, l, int(l.StartOffset()), 10)
		_, err = l.Append(record.Record{Value: value(10)})
		require.ErrorIs(t, err, syscall.ENOSPC, "the log stays poisoned until it is reopened")
		start := l.StartOffset()
		require.NoError(t, l.Close())
		l, err = commitlog.Open("log", opt)
		require.NoError(t, err)
		assert.Equal(t, start, l.StartOffset())
		appendN(t, l, 3)
		require.NoError(t, l.Verify())
		require.NoError(t, l.Close())
	}
}

// An append that was queued behind the one that filled the disk fails too. Retention must still free space.
func TestRetentionAfterQueuedAppendsFilledTheDisk(t *testing.T) {
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		m := vfs.NewMem()
		l := open(t, "log", commitlog.Options{FS: m, SegmentBytes: 160, Now: tickingClock()})
		appendN(t, l, 10)
		batch, err := commitlog.NewBatch(l.Format(), []record.Record{{Value: value(11)}}, record.Encoding{Timestamp: baseTime}, commitlog.Limits{})
		require.NoError(t, err)
		var queued commitlog.Pending
		var queueErr error
		m.Before = func(op vfs.Op) error {
			if op.Kind != vfs.OpWrite {
				return nil
			}
			queued, queueErr = l.Begin(batch)
			return full
		}
		_, err = l.Append(record.Record{Value: value(10)})
		require.ErrorIs(t, err, full)
		require.NoError(t, queueErr)
		_, err = queued.Wait()
		require.ErrorIs(t, err, full)

		m.Before = nil
		n, err := l.Retain(commitlog.Retention{Age: time.Nanosecond})
		require.NoError(t, err)
		assert.Positive(t, n)
		requireValues(t, l, int(l.StartOffset()), 10)
	}
}

// A segment with a future timestamp expires by its own append time, even if the next segment is new.
func TestFutureTimestampExpiresByAppendTime(t *testing.T) {
	now := baseTime
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 100, Now: func() time.Time { return now }})
	_, err := l.Append(record.Record{Timestamp: now.AddDate(100, 0, 0)})
	require.NoError(t, err)
	now = now.Add(2 * time.Hour)
	appendN(t, l, 1)
	n, err := l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	assert.Equal(t, 1, n)
}

// Records with Kafka's timestamp -1 are rolled and deleted by the time of their append.
func TestMissingTimestampExpiresByAppendTime(t *testing.T) {
	index := "log/" + commitlog.SegmentName(0) + ".index"
	for name, restart := range map[string]func(m *vfs.Mem){
		"index kept": func(*vfs.Mem) {},
		"index lost": func(m *vfs.Mem) { require.NoError(t, m.Remove(index)) },
		"index of release 1.2": func(m *vfs.Mem) {
			m.Edit(index, func(b []byte) []byte {
				binary.BigEndian.PutUint64(b[56:], uint64(time.UnixMilli(-1).UnixNano()))
				b = b[:len(b)-4]
				return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, now := vfs.NewMem(), baseTime
			opt := commitlog.Options{FS: m, Now: func() time.Time { return now }}
			l := open(t, "log", opt)
			_, err := l.Append(record.Record{Timestamp: time.UnixMilli(-1)})
			require.NoError(t, err)
			for _, due := range []bool{false, true} {
				rolled, err := l.Roll(time.Minute)
				require.NoError(t, err)
				require.Equal(t, due, rolled)
				now = now.Add(time.Minute)
			}
			require.NoError(t, l.Close())
			restart(m)
			for _, expired := range []int{0, 1} {
				l = open(t, "log", opt)
				n, err := l.Retain(commitlog.Retention{Age: time.Hour})
				require.NoError(t, err)
				require.Equal(t, expired, n)
				require.NoError(t, l.Close())
				now = now.Add(2 * time.Hour)
			}
		})
	}
}

// The empty batches that compaction writes have no timestamp, but must not delay retention.
func TestCompactionDoesNotDelayRetention(t *testing.T) {
	now := baseTime
	l := open(t, "log", commitlog.Options{FS: vfs.NewMem(), Now: func() time.Time { return now }})
	for _, key := range []string{"a", "a", "b"} {
		_, err := l.Append(record.Record{Key: []byte(key), Value: []byte("v")})
		require.NoError(t, err)
	}
	now = now.Add(2 * time.Hour)
	_, err := l.Roll(0)
	require.NoError(t, err)
	compacted, err := l.Compact(time.Hour)
	require.NoError(t, err)
	require.EqualValues(t, 1, compacted.Removed)
	n, err := l.Retain(commitlog.Retention{Age: time.Hour})
	require.NoError(t, err)
	assert.Equal(t, 1, n)
}
