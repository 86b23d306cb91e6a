package commitlog_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// createSampleLog creates a small log with closed and active segments and all metadata files. It is compacted if the
// format has keys.
func createSampleLog(t *testing.T, f record.Format, close bool) (*vfs.Mem, []record.Record) {
	t.Helper()
	disk := vfs.NewMem()
	l, err := commitlog.Open("log", sampleOptions(disk, f))
	require.NoError(t, err)
	for i := range 12 {
		rec := record.Record{Value: value(i)}
		if f != record.V0 {
			rec.Key = fmt.Appendf(nil, "k%d", i%5)
		}
		_, err := l.Append(rec)
		require.NoError(t, err)
	}
	if f != record.V0 {
		l.SetMergeSpan(time.Nanosecond) // keep several closed segments
		c, err := l.Compact(time.Hour)
		require.NoError(t, err)
		require.Positive(t, c.Removed)
	}
	var want []record.Record
	for rec, err := range l.Records(0) {
		require.NoError(t, err)
		want = append(want, rec.Clone())
	}
	if close {
		require.NoError(t, l.Close())
	}
	return disk.Kill(), want
}

func sampleOptions(disk *vfs.Mem, f record.Format) commitlog.Options {
	return commitlog.Options{FS: disk, Format: f, SegmentBytes: 250, IndexBytes: 60, Now: tickingClock()}
}

// outcome classifies how a log responds to corruption.
type outcome string

const (
	reported outcome = "reported"  // Open or a read fails, or Log.Recovery shows the corruption
	rebuilt  outcome = "rebuilt"   // a derived file, such as an index, was rebuilt and every record is intact
	wrong    outcome = "wrong"     // a record reads back changed, without an error
	shorter  outcome = "shortened" // a record is missing, without an error
)

// classifyCorruption opens and reads a corrupt log and returns the outcome.
func classifyCorruption(disk *vfs.Mem, f record.Format, want []record.Record) (outcome, error) {
	l, err := commitlog.Open("log", sampleOptions(disk, f))
	if err != nil {
		return reported, err
	}
	defer l.Close()
	if l.Recovery().MarkDamage != "" {
		return reported, nil
	}
	if err := l.Verify(); err != nil {
		return reported, err
	}
	i, same := 0, true
	for rec, err := range l.Records(l.StartOffset()) {
		if err != nil {
			return reported, err
		}
		same = same && i < len(want) && want[i].Equal(rec)
		i++
	}
	switch {
	case i < len(want):
		return shorter, nil
	case !same:
		return wrong, nil
	}
	return rebuilt, nil
}

// Corrupts each file of a log by flipping each bit and by truncating at each byte. No record may be lost silently.
// With checksummed Kafka batches, no record may change silently either. "make crash" runs every case; other runs
// sample one in five.
func TestEveryFlipAndCut(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	stride := everyNth(5)
	flips, truncations := 0, 0
	counts := map[string]int{}
	for _, close := range []bool{true, false} {
		eachFormat(t, func(t *testing.T, f record.Format) {
			disk, want := createSampleLog(t, f, close)
			got, err := classifyCorruption(disk.Kill(), f, want)
			require.NoError(t, err)
			require.Equal(t, rebuilt, got, "intact log")
			check := func(name, what string, edit func([]byte) []byte) {
				corrupted := disk.Kill()
				corrupted.Edit(name, edit)
				got, err := classifyCorruption(corrupted, f, want)
				counts[fmt.Sprintf("format %d %s", f.Version(), got)]++
				file := filepath.Ext(name)
				switch {
				case got == shorter, got == wrong && (f == record.V2 || file != ".log"):
					t.Errorf("%s of %s: %s", what, name, got)
				case got == rebuilt && file != ".index" && file != ".producers":
					t.Errorf("%s of %s was not detected", what, name)
				case got == reported && err != nil:
					requireActionable(t, err)
				}
			}
			for _, name := range disk.Files("log") {
				data, err := vfs.ReadFile(disk, name, 1<<20)
				require.NoError(t, err)
				if filepath.Ext(name) == ".log" && !close {
					// Do not corrupt the preallocated zeros at the end of the segment. Other tests cover torn writes there.
					data = []byte(strings.TrimRight(string(data), "\x00"))
				}
				for bit := 0; bit < len(data)*8; bit += stride {
					// The "mark" file, which stores the sync mark, is mostly zero padding. Skip about 99% of the padding
					// bits.
					if filepath.Base(name) == "mark" && bit/8%4096 > 60 && bit%97 > 0 {
						continue
					}
					flips++
					check(name, fmt.Sprintf("flipping bit %d of byte %d", bit%8, bit/8), func(b []byte) []byte {
						b[bit/8] ^= 1 << (bit % 8)
						return b
					})
				}
				for n := 0; n < len(data); n += stride {
					truncations++
					check(name, fmt.Sprintf("truncating to %d bytes", n), func(b []byte) []byte { return b[:n] })
				}
			}
		})
	}
	silent := 0
	for what, n := range counts {
		if strings.HasSuffix(what, string(shorter)) {
			silent += n
		}
	}
	fmt.Printf("damage enumeration: %d flips, %d cuts, %d silent shortenings; %v\n", flips, truncations, silent, counts)
	assert.Zero(t, counts["format 2 wrong"])
	assert.Positive(t, counts["format 0 wrong"], "formats without checksums cannot detect every bit flip")
	assert.Positive(t, counts["format 1 wrong"])
}

// requireActionable checks that err has a file name, a reason and a remedy.
func requireActionable(t *testing.T, err error) {
	t.Helper()
	if ce, ok := errors.AsType[*commitlog.CorruptionError](err); ok {
		require.NotEmpty(t, ce.File)
		require.NotEmpty(t, ce.Remedy)
		require.NotEmpty(t, ce.Reason)
		return
	}
	_, ok := errors.AsType[*commitlog.NotALogError](err)
	require.True(t, ok, "%T: %v", err, err)
}

// With the Strict recovery policy, a failed Open changes no file, not even an index.
func TestStrictChangesNothing(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		disk, _ := createSampleLog(t, f, false)
		for _, name := range disk.Files("log") {
			for _, corrupt := range []func([]byte) []byte{
				func(b []byte) []byte { return b[:len(b)/2] },
				func(b []byte) []byte { return append(b, "stray"...) },
				func(b []byte) []byte {
					if len(b) > 0 {
						b[len(b)/3] ^= 0x40
					}
					return b
				},
			} {
				corrupted := disk.Kill()
				corrupted.Edit(name, corrupt)
				opt := sampleOptions(corrupted, f)
				opt.Recovery = commitlog.Strict
				before := dump(t, corrupted)
				l, err := commitlog.Open("log", opt)
				if err != nil {
					require.Equal(t, before, dump(t, corrupted), "%s: %v", name, err)
					continue
				}
				require.NoError(t, l.Close())
			}
		}
	})
}

func dump(t *testing.T, disk *vfs.Mem) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, name := range disk.Files("log") {
		data, err := vfs.ReadFile(disk, name, 1<<20)
		require.NoError(t, err)
		out[name] = string(data)
	}
	return out
}
