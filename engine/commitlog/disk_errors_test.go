package commitlog_test

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Fail each disk operation of runScript in turn. The log must reject further appends even though the disk works again,
// keep acknowledged records readable, and recover them on reopening. The test tries every fifth operation; "make
// crash" tries all of them.
func TestEveryFailingOperation(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	tried := 0
	eachFormat(t, func(t *testing.T, f record.Format) {
		opt := commitlog.Options{Format: f, SegmentBytes: 300, CheckpointBytes: 200, IndexBytes: 100, Now: tickingClock()}
		clean := vfs.NewMem()
		_, err := runScript(clean, opt, newModel())
		require.NoError(t, err)
		for k := 1; k <= clean.Ops(); k += everyNth(5) {
			for _, fault := range []error{syscall.EIO, syscall.ENOSPC, &vfs.ShortWrite{N: 7, Err: syscall.ENOSPC}} {
				disk := vfs.NewMem()
				disk.Before = vfs.FailNth(k, fault)
				tried++
				checkAfterFault(t, disk, opt, k, fault)
			}
		}
	})
	fmt.Printf("disk errors: %d failing operations, %s\n", tried, verdict(t))
}

func checkAfterFault(t *testing.T, disk *vfs.Mem, opt commitlog.Options, k int, fault error) {
	t.Helper()
	m := newModel()
	l, err := runScript(disk, opt, m)
	if p, ok := errors.AsType[*commitlog.PoisonedError](err); ok {
		require.ErrorIs(t, err, errors.Unwrap(asShortWrite(fault)), "k=%d", k)
		_, again := l.Append(record.Record{Value: []byte("no")})
		require.ErrorAs(t, again, &p, "k=%d: the log must stay poisoned after the disk recovers", k)
		require.NoError(t, m.comparePoisoned(l), "k=%d", k)
		require.NoError(t, l.Close())
	} else if l != nil {
		l.Close()
	}
	for _, state := range []*vfs.Mem{disk.Kill(), disk.LosePower()} {
		require.NoError(t, m.checkAnyStart(state, opt), "k=%d, %v, which failed with: %v", k, fault, err)
	}
}

// asShortWrite converts an injected error to a *vfs.ShortWrite, so that the test can unwrap all injected errors in the
// same way.
func asShortWrite(fault error) error {
	if short, ok := fault.(*vfs.ShortWrite); ok {
		return short
	}
	return &vfs.ShortWrite{Err: fault}
}

// On a full disk, the log opens and serves reads, and appends report ENOSPC.
func TestFullDiskCanStillBeRead(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		disk := vfs.NewMem()
		opt := commitlog.Options{FS: disk, Format: f, SegmentBytes: 300, Now: tickingClock()}
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		appendN(t, l, 20)
		full := func(op vfs.Op) error {
			if op.Kind == vfs.OpWrite || op.Kind == vfs.OpCreate {
				return syscall.ENOSPC
			}
			return nil
		}
		disk.Before = full
		_, err = l.Append(record.Record{Value: value(20)})
		require.ErrorIs(t, err, syscall.ENOSPC)
		killed := disk.Kill()
		killed.Before = full
		opt.FS = killed
		l, err = commitlog.Open("log", opt)
		require.NoError(t, err)
		requireValues(t, l, 0, 20)
		_, err = l.Append(record.Record{Value: value(20)})
		require.ErrorIs(t, err, syscall.ENOSPC)
		requireValues(t, l, 0, 20)
		require.NoError(t, l.Close())
		killed.Before = nil
		l, err = commitlog.Open("log", opt)
		require.NoError(t, err)
		appendN(t, l, 1)
		requireValues(t, l, 0, 21)
		require.NoError(t, l.Close())
	})
}

// After a failed fsync the kernel has dropped the dirty pages, so a successful retry would prove nothing.
func TestFailedSyncIsNotRetried(t *testing.T) {
	mem := vfs.NewMem()
	syncs := 0
	l, err := commitlog.Open("log", commitlog.Options{FS: mem, Now: tickingClock(), SegmentBytes: 64 << 10})
	require.NoError(t, err)
	appendN(t, l, 5)
	mem.Before = func(op vfs.Op) error {
		if op.Kind == vfs.OpSync {
			syncs++
			if syncs == 1 {
				return syscall.EIO
			}
		}
		return nil
	}
	_, err = l.Append(record.Record{Value: value(5)})
	require.ErrorIs(t, err, syscall.EIO)
	before := mem.Ops()
	_, err = l.Append(record.Record{Value: value(6)})
	require.ErrorIs(t, err, syscall.EIO)
	require.NoError(t, l.Close())
	assert.Equal(t, before, mem.Ops(), "a poisoned log does not touch the disk")
	opt := commitlog.Options{FS: mem.LosePower(), Now: tickingClock(), SegmentBytes: 64 << 10}
	l, err = commitlog.Open("log", opt)
	require.NoError(t, err)
	requireValues(t, l, 0, 5)
	require.NoError(t, l.Close())
}

// A killed process can leave records in the page cache that were never fsynced. Reopening the log makes those records
// readable, so it must also make them survive a power failure.
func TestRecoveredRecordsAreMadeDurable(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		disk := vfs.NewMem()
		opt := commitlog.Options{FS: disk, Format: f, Sync: commitlog.SyncOS, Now: tickingClock(), SegmentBytes: 64 << 10}
		l, err := commitlog.Open("log", opt)
		require.NoError(t, err)
		appendN(t, l, 5)
		require.Zero(t, l.Stats().Syncs)
		for range 2 { // recovery must be repeatable
			disk = disk.Kill()
			opt.FS = disk
			l, err = commitlog.Open("log", opt)
			require.NoError(t, err)
			requireValues(t, l, 0, 5) // killing the process loses no records under any fsync policy
		}
		opt.FS, opt.Sync = disk.LosePower(), commitlog.SyncAlways
		l, err = commitlog.Open("log", opt)
		require.NoError(t, err)
		requireValues(t, l, 0, 5)
		require.NoError(t, l.Close())
	})
}
