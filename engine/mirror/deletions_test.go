package mirror_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// The test mirrors a compacted topic repeatedly, with random writes, deletions and compactions in between. The target
// must end up with the same keys as the source. A consumer that switches to the target must not skip a record.
func TestRepeatedCopiesOfACompactedTopic(t *testing.T) {
	for seed := range uint64(8) {
		synctest.Test(t, func(t *testing.T) {
			t.Log("seed", seed)
			ctx, rng := t.Context(), rand.New(rand.NewPCG(seed, 0))
			var logs [2]*engine.Engine
			for i := range logs {
				e, err := engine.Open("data", engine.Options{FS: vfs.NewMem(), ManualMaintenance: true})
				require.NoError(t, err)
				defer e.Close()
				logs[i] = e
			}
			settings := topic.Settings{"cleanup.policy": "compact", "segment.ms": "1", "delete.retention.ms": "1", "min.cleanable.dirty.ratio": "0"}
			source := createTopic(t, logs[0].Client, "t", settings, record.Record{Key: []byte("kept"), Value: []byte("v")})
			for round := range 6 {
				group, next := fmt.Sprint("g", round), rng.IntN(8)
				for i := range 8 {
					time.Sleep(time.Millisecond)
					r := record.Record{Key: fmt.Append(nil, rng.IntN(5))}
					if i == next {
						r = record.Record{Key: []byte(group), Value: []byte("unread")}
					} else if rng.IntN(2) == 0 {
						r.Value = fmt.Append(nil, round, i)
					}
					at, err := source.Append(ctx, r)
					require.NoError(t, err)
					if i == next {
						require.NoError(t, logs[0].SetOffsets(ctx, group, map[stream.Partition]int64{{Topic: "t"}: at.Offset}))
					}
				}
				for range rng.IntN(6) {
					time.Sleep(time.Second)
					require.NoError(t, logs[rng.IntN(4)/3].Maintain())
				}
				assert.Empty(t, copyAndVerify(t, logs[0].Client, logs[1].Client, "t").Warnings)
				reader, err := logs[1].Consumer(ctx, stream.ConsumerOptions{ID: group, Topic: "t"})
				require.NoError(t, err)
				records, err := reader.Fetch(ctx, 100)
				require.NoError(t, err)
				keys := map[string]int{}
				for _, r := range records {
					keys[string(r.Key)]++
				}
				assert.Equal(t, 1, keys[group])
			}
		})
	}
}
