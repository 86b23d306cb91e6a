package commitlog_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Recovery must handle the disk faults that have caused lost or phantom records in other log implementations. Each
// case starts with a log of 12 fsynced records left by a killed process, damages its files and reopens it.
func TestKnownFaultClasses(t *testing.T) {
	log := func(base int64) string { return filepath.Join("log", commitlog.SegmentName(base)+".log") }
	index := func(base int64) string { return filepath.Join("log", commitlog.SegmentName(base)+".index") }
	drop := func(name string) func(*vfs.Mem) {
		return func(d *vfs.Mem) { require.NoError(t, d.Remove(name)) }
	}
	edit := func(name string, f func([]byte) []byte) func(*vfs.Mem) {
		return func(d *vfs.Mem) { d.Edit(name, f) }
	}
	tail := func([]byte) int { return activeBytes }
	const active = 10 // base offset of the active segment
	for _, c := range []struct {
		class   string
		corrupt func(*vfs.Mem)
		want    string // expected error substring, or "" if Open succeeds
		end     int64  // expected log end offset
		cut     bool   // expect a torn tail to be truncated
	}{
		{"torn last record", edit(log(active), appendTorn(30)), "", 12, true},
		{"zero-filled tail", edit(log(active), func(b []byte) []byte { return append(b, make([]byte, 5000)...) }), "", 12, false},
		{"garbage length in the tail", edit(log(active), func(b []byte) []byte {
			return append(b[:tail(b)], "\x00\x00\x00\x00\x00\x00\x00\x0c\x7f\xff\xff\xff\x00\x00\x00\x00\x02"...)
		}), "", 12, true},
		{"a hole: the second of two unsynced writes persisted", edit(log(active), func(b []byte) []byte {
			return append(append(b[:tail(b)], make([]byte, 512-tail(b))...), batchAt(13, 0)...)
		}), "", 12, true},
		{"stray byte after the end", edit(log(active), func(b []byte) []byte { return append(b[:tail(b)], 'x') }), "", 12, true},
		{"acknowledged bytes zeroed", edit(log(active), func(b []byte) []byte { clear(b[tail(b)-40:]); return b }), "invalid frame", 0, false},
		{"acknowledged record truncated at a frame boundary", edit(log(active), func(b []byte) []byte { return b[:tail(b)/2] }), "were fsynced", 0, false},
		{"flipped length in the last record", edit(log(active), func(b []byte) []byte { b[tail(b)/2+9] ^= 0x40; return b }), "invalid frame", 0, false},
		// In the next case Open succeeds, and a later read detects the corruption.
		{"corrupt early segment", edit(log(2), func(b []byte) []byte { b[100] ^= 1; return b }), "", 12, false},
		{"truncated early segment", edit(log(2), func(b []byte) []byte { return b[:100] }), "has 100 bytes", 0, false},
		{"missing middle segment", drop(log(4)), "segment is missing", 0, false},
		{"missing first segment", drop(log(0)), "segment is missing", 0, false},
		{"missing active segment", drop(log(active)), "segment is missing", 0, false},
		{"index missing", drop(index(4)), "", 12, false},
		{"index empty", edit(index(4), func(b []byte) []byte { return nil }), "", 12, false},
		{"index corrupt", edit(index(4), func(b []byte) []byte { b[60] ^= 1; return b }), "", 12, false},
		{"index of another segment", func(d *vfs.Mem) {
			other, _ := vfs.ReadFile(d, index(2), 1000)
			d.Edit(index(4), func([]byte) []byte { return other })
		}, "", 12, false},
		{"two segments with one base offset", func(d *vfs.Mem) {
			f, err := d.Create(filepath.Join("log", "4.log"))
			require.NoError(t, err)
			require.NoError(t, f.Close())
		}, "invalid segment file name", 0, false},
		{"overlapping segments", func(d *vfs.Mem) {
			f, err := d.Create(log(5))
			require.NoError(t, err)
			require.NoError(t, f.Close())
		}, "overlaps", 0, false},
		{"empty segment after a crash at roll", func(d *vfs.Mem) {
			f, err := d.Create(log(12))
			require.NoError(t, err)
			require.NoError(t, f.Close())
			d.Edit(log(active), func(b []byte) []byte { return b[:tail(b)] })
		}, "", 12, false},
		{"preallocated segment after a crash at roll", func(d *vfs.Mem) {
			f, err := d.Create(log(12))
			require.NoError(t, err)
			require.NoError(t, f.Truncate(250))
			d.Edit(log(active), func(b []byte) []byte { return b[:tail(b)] })
		}, "", 12, false},
		{"mark lost", drop("log/mark"), "mark cannot be read", 0, false},
		{"checkpoint lost", drop("log/checkpoint"), "is missing", 0, false},
		{"meta lost", drop("log/log.meta"), "the directory held a log", 0, false},
	} {
		t.Run(c.class, func(t *testing.T) {
			disk := killedLog(t)
			c.corrupt(disk)
			opt := commitlog.Options{FS: disk, SegmentBytes: 250, Now: tickingClock()}
			l, err := commitlog.Open("log", opt)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, c.end, l.EndOffset())
			assert.Equal(t, c.cut, l.Recovery().CutFile != "", "%+v", l.Recovery())
			if c.class == "corrupt early segment" {
				var ce *commitlog.CorruptionError
				require.ErrorAs(t, l.Verify(), &ce)
				require.Equal(t, log(2), ce.File)
				_, err := l.Read(3)
				require.ErrorAs(t, err, &ce)
				return
			}
			requireValues(t, l, 0, 12)
			appendN(t, l, 1) // a new append must survive another restart
			opt.FS = disk.Kill()
			l, err = commitlog.Open("log", opt)
			require.NoError(t, err)
			requireValues(t, l, 0, 13)
			require.NoError(t, l.Close())
		})
	}
}

// killedLog returns the disk that a killed process left behind, with a log of 12 records, two per segment.
func killedLog(t *testing.T) *vfs.Mem {
	t.Helper()
	disk := vfs.NewMem()
	l, err := commitlog.Open("log", commitlog.Options{FS: disk, SegmentBytes: 160, Now: tickingClock()})
	require.NoError(t, err)
	appendN(t, l, 12)
	return disk.Kill()
}

func batchAt(offset int64, epoch int32) []byte {
	b, err := record.V2.AppendFrames(nil, []record.Record{{Value: value(int(offset))}},
		record.Encoding{BaseOffset: offset, LeaderEpoch: epoch, Timestamp: tickingClock()()})
	if err != nil {
		panic(err)
	}
	return b
}

// appendTorn returns a file edit that simulates a torn write by appending only the first n bytes of a batch.
func appendTorn(n int) func([]byte) []byte {
	return func(b []byte) []byte {
		return append(b[:activeBytes], batchAt(12, 0)[:n]...)
	}
}

// activeBytes is the size of the test log's active segment, which holds the batches at offsets 10 and 11.
var activeBytes = len(batchAt(10, 0)) + len(batchAt(11, 0))

// dirSyncRecorder records which directory entries have been fsynced.
type dirSyncRecorder struct {
	vfs.FS
	durable map[string]bool
}

func (d dirSyncRecorder) SyncDir(dir string) error {
	names, _ := d.ReadDir(dir)
	for _, n := range names {
		d.durable[filepath.Join(dir, n)] = true
	}
	return d.FS.SyncDir(dir)
}

// If a process was killed between creating the log's directory and fsyncing its parent, the next Open must do the
// fsync.
func TestDirectoryOfAKilledProcessIsMadeDurable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	require.NoError(t, os.Mkdir(dir, 0o755))
	d := dirSyncRecorder{vfs.OS, map[string]bool{}}
	l, err := commitlog.Open(dir, commitlog.Options{FS: d})
	require.NoError(t, err)
	defer l.Close()
	_, err = l.Append(record.Record{Value: []byte("acknowledged")})
	require.NoError(t, err)
	require.True(t, d.durable[dir], "the directory entry was never fsynced")
}

// readOnlyRoot is a file system whose root directory cannot be fsynced.
type readOnlyRoot struct{ vfs.FS }

func (r readOnlyRoot) SyncDir(dir string) error {
	if dir == "." {
		return syscall.EROFS
	}
	return r.FS.SyncDir(dir)
}

// A log whose directory is mounted on a read-only file system can be created and recovered.
func TestLogMountedInReadOnlyDirectory(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("log"))
	appendN(t, open(t, "log", commitlog.Options{FS: readOnlyRoot{m}}), 3)
	l := open(t, "log", commitlog.Options{FS: readOnlyRoot{m.LosePower()}})
	appendN(t, l, 1)
	requireValues(t, l, 0, 4)
}
