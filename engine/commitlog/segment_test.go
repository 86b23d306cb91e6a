package commitlog_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/vfs"
)

func TestSegmentsRollBySizeAndReadBackAcross(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		dir := t.TempDir()
		l := open(t, dir, commitlog.Options{Format: f, SegmentBytes: 500})
		appendN(t, l, 100)
		files, err := fs.Glob(os.DirFS(dir), "*.log")
		require.NoError(t, err)
		assert.Greater(t, len(files), 5)
		for _, from := range []int{0, 1, 37, 99, 100} {
			requireValues(t, l, from, 100)
		}
		for i := range 100 {
			rec, err := l.Read(int64(i))
			require.NoError(t, err)
			require.Equal(t, string(value(i)), string(rec.Value))
		}
		require.NoError(t, l.Verify())
		require.NoError(t, l.Close())
		for _, file := range files {
			info, err := os.Stat(filepath.Join(dir, file))
			require.NoError(t, err)
			assert.LessOrEqual(t, info.Size(), int64(500), "no segment is over its limit once closed")
		}
	})
}

// A 1 GiB segment must be preallocated in steps, because not every file system keeps unused space sparse.
func TestLargeSegmentsGrowBySteps(t *testing.T) {
	disk := vfs.NewMem()
	l, err := commitlog.Open("log", commitlog.Options{FS: disk, SegmentBytes: 1 << 30})
	require.NoError(t, err)
	size := func() int64 {
		f, err := disk.Open(filepath.Join("log", "00000000000000000000.log"))
		require.NoError(t, err)
		defer f.Close()
		n, err := f.Size()
		require.NoError(t, err)
		return n
	}
	for i := range 40 {
		_, err := l.Append(record.Record{Value: make([]byte, 1_000_000)})
		require.NoError(t, err)
		require.Less(t, size(), int64(i+2)*1_000_000+16<<20)
	}
	assert.Greater(t, size(), int64(40_000_000))
	require.NoError(t, l.Close())
}

// A program that lacks a batch's codec cannot read it, but the log is not corrupt.
func TestMissingCodecIsNotCorruption(t *testing.T) {
	if os.Getenv("LOGBOOK_TEST_REMOVE_CODEC") == "" { // a removed codec cannot be restored, so use another process
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "LOGBOOK_TEST_REMOVE_CODEC=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	m := vfs.NewMem()
	l := open(t, "log", commitlog.Options{FS: m})
	b, err := commitlog.NewBatch(record.V2, []record.Record{{Key: []byte("k")}}, record.Encoding{Timestamp: baseTime, Compression: record.LZ4}, commitlog.Limits{})
	require.NoError(t, err)
	pending, err := l.Begin(b)
	require.NoError(t, err)
	_, err = pending.Wait()
	require.NoError(t, err)
	_, err = l.Roll(0)
	require.NoError(t, err)

	record.RegisterCodec(record.LZ4, nil)
	l = open(t, "log", commitlog.Options{FS: m.Kill()})
	errs := map[string]error{"Verify": l.Verify()}
	_, errs["Read"] = l.Read(0)
	_, errs["OffsetForTime"] = l.OffsetForTime(0)
	_, errs["Compact"] = l.Compact(0)
	for _, err := range l.Records(0) {
		errs["Records"] = err
	}
	for name, err := range errs {
		assert.ErrorIs(t, err, record.ErrUnsupported, name)
		assert.NotContains(t, err.Error(), "corrupt", name)
	}
	requireNoRepairNeeded(t, m)
}
