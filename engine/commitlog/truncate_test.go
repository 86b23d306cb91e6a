package commitlog_test

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A truncation was interrupted, and the disk is full when the log is opened.
func TestFullDiskAfterAnInterruptedTruncation(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 1 << 16}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for i := range 10 {
		_, err := l.Append(record.Record{Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	m.Before = vfs.FailNth(m.Ops()+5, syscall.EIO) // fail the first operation after the checkpoint has recorded the truncation
	_, err = l.Truncate(5)
	require.Error(t, err)
	m = m.Kill()
	m.Before = func(op vfs.Op) error {
		if op.Kind == vfs.OpCreate {
			return syscall.ENOSPC
		}
		return nil
	}
	opt.FS = m
	_, err = commitlog.Open("log", opt)
	require.NoError(t, err, "records 0 to 4 can be read")
}

// Compaction removes offsets 1 and 2 from a record.V1 log, which is then truncated to offset 3. This leaves a gap
// between the last record (0) and the log end offset (3). The log must stay readable and reopen after a crash.
func TestTruncationIntoACompactionGap(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, Format: record.V1, SegmentBytes: 120}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for _, k := range []string{"a", "b", "b", "b", "c", "d", "e"} {
		_, err := l.Append(record.Record{Key: []byte(k), Value: []byte("value")})
		require.NoError(t, err)
	}
	_, err = l.Compact(0)
	require.NoError(t, err)
	to, err := l.Truncate(3)
	require.NoError(t, err)
	require.Equal(t, int64(3), to)
	for _, err := range l.Records(0) {
		if err != nil {
			t.Errorf("reading a healthy log: %v", err)
		}
	}
	opt.FS = m.Kill()
	_, err = commitlog.Open("log", opt)
	require.NoError(t, err)

	require.NoError(t, l.Close())
	for _, name := range m.Files("log") { // remove the indexes, which the log must be able to rebuild
		if filepath.Ext(name) == ".index" {
			require.NoError(t, m.Remove(name))
		}
	}
	opt.FS = m
	l, err = commitlog.Open("log", opt)
	require.NoError(t, err)
	require.Equal(t, int64(3), l.EndOffset())
}

// A reader must discard its read-ahead buffer after a truncation.
func TestReaderDoesNotServeTruncatedRecords(t *testing.T) {
	l, err := commitlog.Open("log", commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 1 << 16})
	require.NoError(t, err)
	for i := range 10 {
		_, err := l.Append(record.Record{Value: fmt.Append(nil, "old ", i)})
		require.NoError(t, err)
	}
	r, err := l.NewReader(0)
	require.NoError(t, err)
	for range 5 {
		_, err := r.Next()
		require.NoError(t, err)
	}
	_, err = l.Truncate(3)
	require.NoError(t, err)
	for i := 3; i < 8; i++ {
		_, err := l.Append(record.Record{Value: fmt.Append(nil, "new ", i)})
		require.NoError(t, err)
	}
	f, err := r.Next() // the log has grown past the reader's position again
	require.NoError(t, err)
	rs, err := f.Records()
	require.NoError(t, err)
	require.Equal(t, "new 5", string(rs[0].Value))
}

// A truncation is interrupted at each step and the log is reopened on a full disk. The remaining records are readable,
// and the truncation completes once there is space.
func TestFullDiskAfterEveryStepOfATruncation(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1, record.V2} {
		for step := 1; ; step++ {
			m := vfs.NewMem()
			opt := commitlog.Options{FS: m, Format: format, SegmentBytes: 300}
			l, err := commitlog.Open("log", opt)
			require.NoError(t, err)
			for i := range 20 {
				_, err := l.Append(record.Record{Value: fmt.Append(nil, i)})
				require.NoError(t, err)
			}
			m.Before = vfs.FailNth(m.Ops()+step, syscall.EIO)
			if _, err = l.Truncate(5); err == nil {
				require.Greater(t, step, 8, "format %d: too few truncation steps were tested", format.Version())
				break
			}
			m = m.Kill()
			m.Before = func(op vfs.Op) error {
				if op.Kind == vfs.OpCreate || op.Kind == vfs.OpWrite {
					return syscall.ENOSPC
				}
				return nil
			}
			opt.FS = m
			l, err = commitlog.Open("log", opt)
			require.NoError(t, err, "format %d, step %d", format.Version(), step)
			for i := range 5 {
				r, err := l.Read(int64(i))
				require.NoError(t, err, "format %d, step %d", format.Version(), step)
				require.Equal(t, fmt.Sprint(i), string(r.Value))
			}
			end := l.EndOffset()
			require.Contains(t, []int64{5, 20}, end)
			_ = l.Close()

			m = m.Kill()
			opt.FS = m
			l, err = commitlog.Open("log", opt)
			require.NoError(t, err)
			require.Equal(t, end, l.EndOffset(), "format %d, step %d", format.Version(), step)
			_, err = l.Append(record.Record{Value: []byte("goes on")})
			require.NoError(t, err)
			require.NoError(t, l.Verify())
			require.NoError(t, l.Close())
		}
	}
}
