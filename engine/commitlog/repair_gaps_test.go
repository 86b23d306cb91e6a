package commitlog_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A follower must discard its log for a tombstone that it has missed, but not for a repair's gap.
func TestRepairGapIsNotTakenForPurge(t *testing.T) {
	for _, history := range []string{"uncompacted", "compacted", "compacted by another replica"} {
		t.Run(history, func(t *testing.T) {
			m := vfs.NewMem()
			l, err := commitlog.Open("log", commitlog.Options{FS: m, Now: tickingClock()})
			require.NoError(t, err)
			_, err = l.Append(record.Record{Key: []byte("deleted")})
			require.NoError(t, err)
			for i := 1; i < 6; i++ {
				_, err = l.Append(record.Record{Key: value(i), Value: fmt.Append(nil, "record ", i)})
				require.NoError(t, err)
			}

			if history != "uncompacted" {
				_, err = l.Roll(time.Nanosecond)
				require.NoError(t, err)
				for range 2 { // a tombstone survives its first compaction
					_, err = l.CompactEligible(time.Nanosecond, 0, l.EndOffset())
					require.NoError(t, err)
				}
				require.Len(t, readValues(t, l), 5)
			}
			require.NoError(t, l.Close())
			if history == "compacted by another replica" {
				require.NoError(t, m.Remove("log/cleaned"))
			}

			for _, lost := range []string{"record 2", "record 4"} {
				m.Edit("log/"+commitlog.SegmentName(0)+".log", func(data []byte) []byte {
					return bytes.Replace(data, []byte(lost), bytes.ToUpper([]byte(lost)), 1)
				})
				l = repair(t, m, lost)

				c, err := l.ReadChunk(0, 6, 1<<20)
				require.NoError(t, err)
				assert.Equal(t, history != "uncompacted", c.Purged, lost)

				c, err = l.ReadChunk(1, 6, 1<<20)
				require.NoError(t, err)
				assert.True(t, c.HasGap, lost)
				assert.False(t, c.Purged, lost)

				c, err = l.ReadChunk(5, 6, 1<<20)
				require.NoError(t, err)
				assert.False(t, c.HasGap, lost)
				require.NoError(t, l.Close())
			}
		})
	}
}
