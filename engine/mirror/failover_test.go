//go:build exhaustive

package mirror_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// A copy finishes, with every record once and every group, although the partition's leader crashes on either side.
func TestCopySurvivesFailover(t *testing.T) {
	for _, protocol := range []string{"logbook", "kafka"} {
		for _, side := range []string{"source", "target"} {
			t.Run(protocol+" "+side, func(t *testing.T) {
				cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
				address := "kafka://" + cluster.Bootstrap()
				if protocol == "logbook" {
					address = "logbook://" + cluster.Server(1).Address()
				}
				from, to := open(t, address), directory(t)
				if side == "target" {
					from, to = to, from
				}
				h := createTopic(t, from.Client, "t", nil)
				for batch := range 8 {
					records := make([]record.Record, 500)
					for i := range records {
						records[i].Value = fmt.Appendf(nil, "%d %01000d", batch, i)
					}
					_, err := h.AppendTo(t.Context(), 0, records...)
					require.NoError(t, err)
					require.NoError(t, from.SetOffsets(t.Context(), fmt.Sprint("group", batch), map[stream.Partition]int64{{Topic: "t"}: 7}))
				}
				var once sync.Once
				var crash sync.WaitGroup
				report, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{Copied: func(string, int) {
					once.Do(func() { crash.Go(func() { cluster.Crash(cluster.Leader("t", 0)) }) })
				}})
				crash.Wait()
				require.NoError(t, err)
				assert.Len(t, report.Offsets, 8)
				assert.Empty(t, report.Warnings)
				assert.Equal(t, digests(t, from), digests(t, to))
			})
		}
	}
}

// A copy that starts just after a coordinator has crashed waits for its groups.
func TestCopyFindsGroupsOfCrashedCoordinator(t *testing.T) {
	for _, protocol := range []string{"logbook", "kafka"} {
		t.Run(protocol, func(t *testing.T) {
			cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 1}})
			cluster.Produce("t", "a")
			from := open(t, map[string]string{"logbook": "logbook://" + cluster.Server(1).Address(), "kafka": "kafka://" + cluster.Bootstrap()}[protocol])
			_, err := from.Topics(t.Context()) // learn the other brokers' addresses
			require.NoError(t, err)
			const groups = 24
			for i := range groups {
				require.NoError(t, from.SetOffsets(t.Context(), fmt.Sprint("group", i), map[stream.Partition]int64{{Topic: "t"}: 1}))
			}
			cluster.Crash(cluster.Leader("__groups", 0))
			report, err := mirror.Copy(t.Context(), from.Client, directory(t).Client, mirror.Options{})
			require.NoError(t, err)
			assert.Len(t, report.Offsets, groups)
		})
	}
}
