package commitlog_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

func batchOf(n int, value string) []record.Record {
	records := make([]record.Record, n)
	for i := range records {
		records[i].Value = []byte(value)
	}
	return records
}

// Concurrent point reads never return stale records while the log is repeatedly truncated and refilled.
func TestReadDuringTruncation(t *testing.T) {
	for _, size := range []int{1, 50} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			l, err := commitlog.Open(t.TempDir(), commitlog.Options{SegmentBytes: 20_000, Sync: commitlog.SyncOS})
			require.NoError(t, err)
			defer l.Close()
			_, err = l.Append(batchOf(50, "stays")...)
			require.NoError(t, err)
			var round atomic.Int64
			var readers errgroup.Group
			for r := range 3 {
				readers.Go(func() error {
					for i := int64(r); round.Load() >= 0; i++ {
						earliest := round.Load()
						offset := i * int64(1+r) % 350
						rec, err := l.Read(offset)
						if out := (*commitlog.OffsetOutOfRangeError)(nil); errors.As(err, &out) {
							continue
						}
						if err != nil {
							return err
						}
						if rec.Offset != offset {
							return fmt.Errorf("offset %d for %d", rec.Offset, offset)
						}
						if offset < 50 {
							if string(rec.Value) != "stays" {
								return fmt.Errorf("%q at %d", rec.Value, offset)
							}
							continue
						}
						var n int64
						if _, err := fmt.Sscanf(string(rec.Value), "round %d", &n); err != nil || n < earliest ||
							!strings.HasSuffix(string(rec.Value), strings.Repeat("x", 100)) {
							return fmt.Errorf("%q at %d in round %d", rec.Value, offset, earliest)
						}
					}
					return nil
				})
			}
			for range 20 {
				n := round.Load() + 1
				_, err := l.Truncate(50)
				require.NoError(t, err)
				round.Store(n)
				for range 300 / size {
					_, err := l.Append(batchOf(size, fmt.Sprintf("round %d %s", n, strings.Repeat("x", 100)))...)
					require.NoError(t, err)
				}
			}
			round.Store(-1)
			require.NoError(t, readers.Wait())
		})
	}
}

// Read fails after Close, even for a batch that was just read.
func TestReadAfterClose(t *testing.T) {
	l, err := commitlog.Open(t.TempDir(), commitlog.Options{})
	require.NoError(t, err)
	_, err = l.Append(batchOf(100, "a")...)
	require.NoError(t, err)
	for i := range int64(50) {
		_, err := l.Read(i)
		require.NoError(t, err)
	}
	require.NoError(t, l.Close())
	_, err = l.Read(50)
	assert.ErrorIs(t, err, commitlog.ErrClosed)
}

// A point read detects corruption that happened after Open, whether or not the file system can map files.
func TestReadReportsCorruption(t *testing.T) {
	for system, fsys := range map[string]vfs.FS{"os": vfs.OS, "memory": vfs.NewMem()} {
		for name, c := range map[string]struct {
			at    int64 // position in the batch with offsets 110 to 119
			value byte
		}{
			"record":             {at: 100, value: 0xff},
			"lower base offset":  {at: 7, value: 108},
			"higher base offset": {at: 7, value: 111},
		} {
			t.Run(system+"/"+name, func(t *testing.T) {
				dir := t.TempDir()
				l := open(t, dir, commitlog.Options{FS: fsys})
				for range 20 {
					_, err := l.Append(batchOf(10, "a value")...)
					require.NoError(t, err)
				}
				_, err := l.Read(115)
				require.NoError(t, err)
				f, err := fsys.Open(filepath.Join(dir, commitlog.SegmentName(0)+".log"))
				require.NoError(t, err)
				defer f.Close()
				size := l.Bytes() / 20
				_, err = f.WriteAt([]byte{c.value}, 11*size+c.at)
				require.NoError(t, err)

				_, err = l.Read(115)
				var corruption *commitlog.CorruptionError
				require.ErrorAs(t, err, &corruption)
				assert.Equal(t, 11*size, corruption.Position)
				intact := []int64{105, 135}
				if name == "record" {
					intact = append(intact, 125) // its base offset is checked against the damaged batch's header
				}
				for _, offset := range intact {
					r, err := l.Read(offset)
					require.NoError(t, err, offset)
					assert.Equal(t, offset, r.Offset)
				}
			})
		}
	}
}
