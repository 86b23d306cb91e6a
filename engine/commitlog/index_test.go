package commitlog_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/vfs"
)

// Compaction can make a segment span more than 2^32 offsets. The index's 32-bit relative offsets must not wrap around.
func TestIndexEntryBeyondFourBillionOffsets(t *testing.T) {
	opt := commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 1 << 16, IndexBytes: 300}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	for _, r := range [][2]int64{{0, 0}, {1, 1}, {2, math.MaxInt32 + 1}, {math.MaxInt32 + 2, 1 << 32}, {1<<32 + 1, 1<<32 + 1}, {1<<32 + 2, 1<<32 + 2}} {
		b, err := record.V2.AppendFrames(nil, []record.Record{{Offset: r[0], Timestamp: time.Unix(1, 0), Value: fmt.Append(nil, r[0])}},
			record.Encoding{KeepOffsets: true, BaseOffset: r[0], LastOffset: r[1]})
		require.NoError(t, err)
		_, err = l.AppendReplica(b, 0)
		require.NoError(t, err)
	}
	require.NoError(t, l.Close())
	l, err = commitlog.Open("log", opt)
	require.NoError(t, err)
	for _, offset := range []int64{0, 1, 2, 1<<32 + 1, 1<<32 + 2} {
		r, err := l.Read(offset)
		require.NoError(t, err, "offset %d of a healthy log", offset)
		require.Equal(t, fmt.Sprint(offset), string(r.Value))
	}
}

func TestIndexesAreCaches(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		for name, corrupt := range map[string]func(file string) error{
			"missing":   os.Remove,
			"empty":     func(file string) error { return os.Truncate(file, 0) },
			"truncated": func(file string) error { return os.Truncate(file, 30) },
			"garbage":   func(file string) error { return os.WriteFile(file, bytes.Repeat([]byte{0xaa}, 500), 0o644) },
		} {
			dir := t.TempDir()
			l := open(t, dir, commitlog.Options{Format: f, SegmentBytes: 600, IndexBytes: 100})
			appendN(t, l, 60)
			require.NoError(t, l.Close())
			files, err := fs.Glob(os.DirFS(dir), "*.index")
			require.NoError(t, err)
			require.NotEmpty(t, files)
			for _, file := range files {
				file = filepath.Join(dir, file)
				require.NoError(t, corrupt(file), name)
			}
			l = open(t, dir, commitlog.Options{SegmentBytes: 600, IndexBytes: 100, Recovery: commitlog.Strict})
			for i := range 60 {
				rec, err := l.Read(int64(i))
				require.NoError(t, err, name)
				require.Equal(t, string(value(i)), string(rec.Value))
			}
			appendN(t, l, 5)
			requireValues(t, l, 0, 65)
			require.NoError(t, l.Close())
			for _, file := range files {
				info, err := os.Stat(filepath.Join(dir, file))
				require.NoError(t, err, "%s: rebuilt", name)
				assert.Positive(t, info.Size())
			}
		}
	})
}

// Another log's index has a valid checksum but must be rejected. The two logs have the same size and record count, but
// different frame positions.
func TestIndexOfAnotherLogIsRejected(t *testing.T) {
	dirs := [2]string{t.TempDir(), t.TempDir()}
	name := commitlog.SegmentName(0) + ".index"
	for i, dir := range dirs {
		l := open(t, dir, commitlog.Options{IndexBytes: 100})
		for j := range 30 {
			_, err := l.Append(record.Record{Value: make([]byte, 50+50*((i+j)%2))})
			require.NoError(t, err)
		}
		require.NoError(t, l.Close())
	}
	data, err := os.ReadFile(filepath.Join(dirs[1], name))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dirs[0], name), data, 0o644))
	l := open(t, dirs[0], commitlog.Options{IndexBytes: 100})
	for j := range 30 {
		rec, err := l.Read(int64(j))
		require.NoError(t, err)
		require.Len(t, rec.Value, 50+50*(j%2))
	}
}

// An index is only a cache, so failing to write it fails neither appends nor Close.
func TestIndexesThatCannotBeWritten(t *testing.T) {
	m := vfs.NewMem()
	opt := commitlog.Options{FS: m, SegmentBytes: 300, CheckpointBytes: 100, Now: tickingClock()}
	m.Before = func(op vfs.Op) error {
		if strings.HasSuffix(op.Name, ".index") && op.Kind != vfs.OpRemove {
			return syscall.EMFILE
		}
		return nil
	}
	l, err := commitlog.Open("log", opt)
	require.NoError(t, err)
	appendN(t, l, 20)
	require.NoError(t, l.Close())
	l = open(t, "log", opt)
	requireValues(t, l, 0, 20)
}
