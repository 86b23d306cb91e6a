package commitlog_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// readAllFiles returns the content of each file in dir, by name.
func readAllFiles(t *testing.T, dir string) map[string]string {
	out := map[string]string{}
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		require.NoError(t, err)
		out[e.Name()] = string(b)
	}
	return out
}

// OpenReadOnly can read a log while a writer has it open, and changes no files.
func TestOpenReadOnly(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1, record.V2} {
		t.Run(fmt.Sprint("format ", format.Version()), func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "log")
			l, err := commitlog.Open(dir, commitlog.Options{Format: format, SegmentBytes: 1 << 10})
			require.NoError(t, err)
			for i := range 40 {
				_, err := l.Append(record.Record{Value: fmt.Append(nil, "value ", i)})
				require.NoError(t, err)
			}
			before := readAllFiles(t, dir)
			r, err := commitlog.OpenReadOnly(nil, dir, 0)
			require.NoError(t, err)
			assert.Equal(t, int64(40), r.EndOffset())
			n := 0
			for rec, err := range r.Records(0) {
				require.NoError(t, err)
				assert.Equal(t, fmt.Sprint("value ", n), string(rec.Value))
				n++
			}
			assert.Equal(t, 40, n)
			require.NoError(t, r.Verify())
			require.NoError(t, r.Close())
			assert.Equal(t, before, readAllFiles(t, dir))
			_, err = l.Append(record.Record{Value: []byte("the owner goes on")})
			require.NoError(t, err)
			require.NoError(t, l.Close())
		})
	}
}

// kafkaBatch encodes a batch with the given base offset and leader epoch.
func kafkaBatch(t *testing.T, base int64, epoch int32, values ...string) []byte {
	var rs []record.Record
	for _, v := range values {
		rs = append(rs, record.Record{Key: []byte(v), Value: []byte(v)})
	}
	b, err := record.V2.AppendFrames(nil, rs, record.Encoding{Timestamp: time.Unix(1, 0)})
	require.NoError(t, err)
	record.V2.Assign(b, base, epoch)
	return b
}

// Adopt imports a Kafka partition whose segments have compaction gaps, several leader epochs and a partly written last
// batch.
func TestAdopt(t *testing.T) {
	m := vfs.NewMem()
	require.NoError(t, m.MkdirAll("t-0"))
	write := func(name string, parts ...[]byte) {
		f, err := m.Create("t-0/" + name)
		require.NoError(t, err)
		at := int64(0)
		for _, p := range parts {
			_, err := f.WriteAt(p, at)
			require.NoError(t, err)
			at += int64(len(p))
		}
		require.NoError(t, f.Sync())
		require.NoError(t, f.Close())
	}
	write("00000000000000000000.log", kafkaBatch(t, 2, 0, "a", "b"), kafkaBatch(t, 7, 1, "c"))
	write("00000000000000000010.log", kafkaBatch(t, 10, 1, "d"), kafkaBatch(t, 15, 4, "e", "f"), kafkaBatch(t, 17, 4, "torn")[:30])
	write("00000000000000000000.index", []byte("Kafka's own"))
	require.NoError(t, m.SyncDir("t-0"))

	r, err := commitlog.OpenReadOnly(m, "t-0", 0)
	require.NoError(t, err)
	assert.Equal(t, int64(17), r.EndOffset())
	require.NoError(t, r.Close())

	require.NoError(t, commitlog.Adopt(m, "t-0", 3, 17))
	l, err := commitlog.Open("t-0", commitlog.Options{FS: m})
	require.NoError(t, err)
	read := func() (all string) {
		for rec, err := range l.Records(l.StartOffset()) {
			require.NoError(t, err)
			all += fmt.Sprintf("%d:%s ", rec.Offset, rec.Value)
		}
		return all
	}
	assert.Equal(t, "3:b 7:c 10:d 15:e 16:f ", read())
	assert.Equal(t, []commitlog.EpochStart{{Epoch: 1, Start: 7}, {Epoch: 4, Start: 15}}, l.Epochs())
	rec, err := l.Read(5)
	require.NoError(t, err)
	assert.Equal(t, int64(7), rec.Offset, "reading in a gap returns the next record")
	require.NoError(t, l.StartEpoch(5))
	at, err := l.Append(record.Record{Value: []byte("g")})
	require.NoError(t, err)
	assert.Equal(t, int64(17), at.BaseOffset)
	require.NoError(t, l.Verify())
	m = m.Kill()
	l, err = commitlog.Open("t-0", commitlog.Options{FS: m})
	require.NoError(t, err)
	assert.Equal(t, "3:b 7:c 10:d 15:e 16:f 17:g ", read())
	size, err := vfs.ReadFile(m, "t-0/00000000000000000010.log", 1<<20)
	require.NoError(t, err)
	_, err = record.ParseAll(record.V2, size)
	require.NoError(t, err, "no preallocated bytes may follow the last batch")
	require.NoError(t, l.Close())
}

// Opening a Kafka partition with corruption before its last batch fails with an error that names the file.
func TestAdoptCorruptSegment(t *testing.T) {
	for _, last := range []bool{false, true} {
		m := vfs.NewMem()
		require.NoError(t, m.MkdirAll("t-0"))
		bad := append(kafkaBatch(t, 0, 0, "a", "b"), kafkaBatch(t, 2, 0, "c")...)
		bad[70] ^= 1
		f, err := m.Create("t-0/00000000000000000000.log")
		require.NoError(t, err)
		_, err = f.WriteAt(bad, 0)
		require.NoError(t, err)
		if !last {
			f, err := m.Create("t-0/00000000000000000003.log")
			require.NoError(t, err)
			_, err = f.WriteAt(kafkaBatch(t, 3, 0, "d"), 0)
			require.NoError(t, err)
		}
		_, err = commitlog.OpenReadOnly(m, "t-0", 0)
		var ce *commitlog.CorruptionError
		require.ErrorAs(t, err, &ce, "last: %v", last)
		assert.Contains(t, ce.File, "00000000000000000000.log")
	}
}

// An interrupted import of a Kafka partition directory (Adopt) can be repeated.
func TestAnInterruptedAdoption(t *testing.T) {
	created := vfs.NewMem()
	require.NoError(t, created.MkdirAll("t-0"))
	require.NoError(t, vfs.WriteNew(created, "t-0/00000000000000000000.log", kafkaBatch(t, 0, 0, "a", "b")))
	require.NoError(t, created.SyncDir("t-0"))
	for n := created.Ops() + 1; ; n++ {
		m := created.Kill()
		m.Before = func(op vfs.Op) error {
			if op.N >= n-created.Ops() {
				return syscall.EIO
			}
			return nil
		}
		done := commitlog.Adopt(m, "t-0", 0, 0) == nil
		m = m.Kill()
		// Repeat the import if it did not finish. Adopt writes log.meta last, so that file marks a finished import.
		if _, err := m.OpenRead("t-0/log.meta"); err != nil {
			require.NoError(t, commitlog.Adopt(m, "t-0", 0, 0), "operation %d failed", n)
		}
		l, err := commitlog.Open("t-0", commitlog.Options{FS: m})
		require.NoError(t, err)
		assert.Equal(t, int64(2), l.EndOffset())
		require.NoError(t, l.Close())
		if done {
			return
		}
	}
}
