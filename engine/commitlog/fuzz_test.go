package commitlog_test

import (
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// seedLog creates a small log for the fuzzer to corrupt.
func seedLog(t testing.TB, f record.Format) *vfs.Mem {
	t.Helper()
	disk := vfs.NewMem()
	l, err := commitlog.Open("log", commitlog.Options{FS: disk, Format: f, SegmentBytes: 250, IndexBytes: 60, Now: tickingClock()})
	require.NoError(t, err)
	appendN(t, l, 6)
	return disk.Kill()
}

var fuzzFiles = []string{
	"log.meta", "checkpoint", "mark",
	commitlog.SegmentName(0) + ".log", commitlog.SegmentName(0) + ".index",
	commitlog.SegmentName(2) + ".log", commitlog.SegmentName(2) + ".index",
	commitlog.SegmentName(4) + ".log",
}

// FuzzOpen replaces one of a log's files with arbitrary bytes. Opening, reading, verifying and inspecting the log must
// not panic, hang, or allocate memory out of proportion to the file's size.
func FuzzOpen(f *testing.F) {
	for _, format := range formats {
		disk := seedLog(f, format)
		for i, name := range fuzzFiles {
			if data, err := vfs.ReadFile(disk, filepath.Join("log", name), 1<<20); err == nil {
				f.Add(format.Version() == 1, format.Version() == 2, uint8(i), data)
			}
		}
	}
	disks := map[record.Format]*vfs.Mem{}
	for _, format := range formats {
		disks[format] = seedLog(f, format)
	}
	f.Fuzz(func(t *testing.T, v1, v2 bool, file uint8, data []byte) {
		format := record.V0
		if v2 {
			format = record.V2
		} else if v1 {
			format = record.V1
		}
		disk := disks[format].Kill()
		name := filepath.Join("log", fuzzFiles[int(file)%len(fuzzFiles)])
		if _, err := vfs.ReadFile(disk, name, 1<<20); err != nil {
			w, err := disk.Create(name)
			require.NoError(t, err)
			require.NoError(t, w.Close())
		}
		disk.Edit(name, func([]byte) []byte { return data })
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		exerciseLog(disk)
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(64<<20+200*len(data)))
	})
}

// exerciseLog inspects, reads and modifies the log, ignoring errors.
func exerciseLog(disk *vfs.Mem) {
	if in, err := commitlog.Inspect(disk, "log"); err == nil {
		for _, s := range in.Segments {
			_ = commitlog.InspectFrames(disk, s, in.Format, func(commitlog.FrameAt) bool { return true })
		}
	}
	for _, policy := range []commitlog.RecoveryPolicy{commitlog.Strict, commitlog.TruncateTail} {
		l, err := commitlog.Open("log", commitlog.Options{FS: disk, Recovery: policy, SegmentBytes: 250, Now: tickingClock()})
		if err != nil {
			continue
		}
		_ = l.Verify()
		n := 0
		for range l.Records(l.StartOffset()) {
			n++
			if n > 100_000 {
				panic("iteration does not terminate")
			}
		}
		_, _ = l.Read(3)
		_, _ = l.OffsetForTime(baseTime.UnixNano())
		_, _ = l.Append(record.Record{Value: []byte("x")})
		_, _ = l.Truncate(2)
		_, _ = l.Retain(commitlog.Retention{Bytes: 1})
		_ = l.Close()
	}
}
