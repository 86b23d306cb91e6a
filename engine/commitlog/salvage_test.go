package commitlog_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// When a compacted log loses part or all of a middle segment, repair reports the lost offsets and keeps all other records.
func TestRepairReportsLossInCompactedLog(t *testing.T) {
	for _, format := range []record.Format{record.V1, record.V2} {
		for name, damage := range map[string]func(m *vfs.Mem, path string, data []byte) error{
			"deleted":   func(m *vfs.Mem, path string, _ []byte) error { return m.Remove(path) },
			"emptied":   func(m *vfs.Mem, path string, _ []byte) error { return vfs.WriteFileAtomic(m, path, nil) },
			"truncated": func(m *vfs.Mem, path string, b []byte) error { return vfs.WriteFileAtomic(m, path, b[:len(b)/2+1]) },
		} {
			t.Run(fmt.Sprintf("format %d, %s", format.Version(), name), func(t *testing.T) {
				m := vfs.NewMem()
				l, err := commitlog.Open("log", commitlog.Options{FS: m, Format: format, SegmentBytes: 400})
				require.NoError(t, err)
				for i := range 60 {
					_, err := l.Append(record.Record{Key: fmt.Append(nil, i/2), Value: fmt.Append(nil, i)})
					require.NoError(t, err)
				}
				_, err = l.Compact(time.Hour)
				require.NoError(t, err)
				want := readValues(t, l)
				require.Less(t, len(want), 60)
				require.NoError(t, l.Close())
				requireNoRepairNeeded(t, m)

				names, err := m.ReadDir("log")
				require.NoError(t, err)
				path := "log/" + slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })[1]
				data, err := vfs.ReadFile(m, path, 1<<20)
				require.NoError(t, err)
				require.NoError(t, damage(m, path, data))
				plan, err := commitlog.PlanRepair(m, "log", nil)
				require.NoError(t, err)
				require.Len(t, plan.Lost, 1)
				maps.DeleteFunc(want, func(offset int64, _ string) bool { return offset >= plan.Lost[0].From && offset < plan.Lost[0].To })
				l = repair(t, m, name)
				assert.Equal(t, want, readValues(t, l))
				require.NoError(t, l.Close())
				requireNoRepairNeeded(t, m)
			})
		}
	}
}

// One batch is corrupt, and so is the base offset of the next, which no checksum covers.
func TestRepairDoesNotTrustUnconfirmedBaseOffset(t *testing.T) {
	const batches = 8
	for _, state := range []string{"closed", "killed", "no mark", "rolled"} {
		live := vfs.NewMem()
		l, err := commitlog.Open("log", commitlog.Options{FS: live, SegmentBytes: 2000})
		require.NoError(t, err)
		for i := range batches {
			_, err := l.Append(
				record.Record{Value: fmt.Appendf(nil, "%02d", 2*i)},
				record.Record{Value: fmt.Appendf(nil, "%02d", 2*i+1)})
			require.NoError(t, err)
		}
		first, err := l.ReadChunk(0, 2, 1000)
		require.NoError(t, err)
		size := len(first.Frames)

		if state == "rolled" {
			_, err := l.Roll(time.Nanosecond)
			require.NoError(t, err)
		}
		if state != "killed" {
			require.NoError(t, l.Close())
		}
		if state == "no mark" {
			require.NoError(t, live.Remove("log/mark"))
		}

		for batch := 1; batch < batches; batch++ {
			for _, bit := range []int{0, 1, 2, 3, 16, 40} {
				what := fmt.Sprintf("%s, batch %d, bit %d", state, batch, bit)
				m := live.Kill()
				m.Edit("log/"+commitlog.SegmentName(0)+".log", func(b []byte) []byte {
					b[batch*size-2] ^= 1
					b[batch*size+7-bit/8] ^= 1 << (bit % 8)
					return b
				})

				want := map[int64]string{}
				for offset := range 2 * batches {
					if offset/2 != batch && offset/2 != batch-1 {
						want[int64(offset)] = fmt.Sprintf("%02d", offset)
					}
				}
				repaired := repair(t, m, what)
				assert.Equal(t, want, readValues(t, repaired), what)
				assert.LessOrEqual(t, repaired.EndOffset(), int64(2*batches), what)
			}
		}
	}
}
