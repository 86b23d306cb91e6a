package commitlog_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A flipped bit in the middle of the fsynced records must be reported as corruption, not truncated as a torn write.
// This holds even if the sync mark is stale after a power failure.
func TestCorruptionBeyondLaggingMarkIsNotATornTail(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 1 << 16}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for i := range 10 {
		_, err := l.Append(record.Record{Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	crashed := m.LosePower()
	opt.FS = crashed
	crashed.Edit("log/00000000000000000000.log", func(b []byte) []byte { b[5*69+66] ^= 1; return b })
	l, err = commitlog.Open("log", opt)
	if err == nil {
		t.Fatalf("ten were acknowledged, the log ends at %d: %+v", l.EndOffset(), l.Recovery())
	}
}

// Recovery must discard a half-written record even in the record formats that have no checksum. The missing half reads
// as zeros, because the segment is preallocated.
func TestHalfARecordIsNotServedWithoutAChecksum(t *testing.T) {
	for _, f := range []record.Format{record.V0, record.V1} {
		m := vfs.NewMem()
		opt := commitlog.Options{FS: m, Format: f, SegmentBytes: 1 << 12, Sync: commitlog.SyncOS}
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		_, err = l.Append(record.Record{Value: []byte("first")})
		require.NoError(t, err)
		require.NoError(t, l.Sync())
		_, err = l.Append(record.Record{Value: []byte("second")})
		require.NoError(t, err)
		m = m.Kill()
		m.Edit("log/00000000000000000000.log", func(b []byte) []byte {
			clear(b[strings.Index(string(b), "second")+3:])
			return b
		})
		opt.FS = m
		l, err = commitlog.Open("log", opt)
		require.NoError(t, err)
		if l.EndOffset() == 2 {
			r, err := l.Read(1)
			t.Errorf("format %d: offset 1 reads %q, %v", f.Version(), r.Value, err)
		}
	}
}

// Killing the process loses no written record, even in a log that uses neither fsyncs nor checksums.
func TestAKilledLogWithoutSyncsOrChecksums(t *testing.T) {
	for _, f := range []record.Format{record.V0, record.V1} {
		opt := commitlog.Options{FS: vfs.NewMem(), Format: f, SegmentBytes: 1 << 20, Sync: commitlog.SyncOS, Now: tickingClock()}
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		appendN(t, l, 2000)
		opt.FS = opt.FS.(*vfs.Mem).Kill()
		l, err = commitlog.Open("log", opt)
		require.NoError(t, err)
		requireValues(t, l, 0, 2000)
		require.NoError(t, l.Close())
	}
}

// A tail without an intact batch may still be a damaged record that was acknowledged.
func TestEveryTornTailIsKept(t *testing.T) {
	tail := batchOfSize(1, 300)[:100]
	m := withTail(t, batchOfSize(0, 300), tail)
	_, err := open(t, "log", commitlog.Options{FS: m}).BackUpFrom(0)
	require.NoError(t, err)

	for i := range int64(10) {
		now := func() time.Time { return time.Unix(i, 0) }
		m = m.LosePower()
		m.Edit(firstSegment, func(b []byte) []byte { return slices.Concat(b[:300], tail) })
		assert.EqualValues(t, 1, open(t, "log", commitlog.Options{FS: m, Now: now}).EndOffset())
	}

	m = m.LosePower()
	copies := slices.DeleteFunc(m.Files("log"), func(name string) bool { return path.Ext(name) != ".torn" })
	require.Len(t, copies, 8)
	kept, err := vfs.ReadFile(m, copies[7], 1<<20)
	require.NoError(t, err)
	assert.Equal(t, tail, kept)

	backups, err := commitlog.Asides(m, "log", record.V2)
	require.NoError(t, err)
	assert.Len(t, backups, 1, "torn tails do not push out a backup of records")
}

func TestTornTailIsTruncatedWithoutRoomForACopy(t *testing.T) {
	m := withTail(t, batchOfSize(0, 300), batchOfSize(1, 300)[:100])
	m.Before = func(op vfs.Op) error {
		if path.Ext(op.Name) == ".torn" {
			return syscall.ENOSPC
		}
		return nil
	}

	l := open(t, "log", commitlog.Options{FS: m})
	require.NoError(t, l.Usable())
	assert.EqualValues(t, 1, l.EndOffset())
}
