package datacompat_test

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/metadata"
	"logbook/engine/server"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// Data written by release 1.5 opens without loss, accepts writes, and opens again.
func TestRelease15(t *testing.T) {
	t.Parallel()
	testRelease(t, "RELEASE-1.5", checkRelease14)
	runInVirtualTime(t, "vacated", testVacatedPartitions)
	runInVirtualTime(t, "later", testUnknownSettings)
}

// The partitions have several ISR members and no leader. Broker 2 has lost its log of "pair".
func testVacatedPartitions(t *testing.T) {
	g := unpack(t, "RELEASE-1.5")
	for _, id := range []string{"1", "2", "3"} {
		require.NoError(t, os.Rename(g.path("vacated/"+id), g.path("vacated/broker-"+id)))
	}
	w, _ := g.serve(t, "vacated", 3, func(*server.Config) {})
	time.Sleep(10 * time.Second) // virtual time, for the elections and the copy

	for _, name := range []string{"lazy", "pair", "stamped"} {
		p := service.Partition{Topic: name}
		a, _ := w.Server(1).Service().Image().Assignment(p)
		require.NotZero(t, a.Leader, name)
		require.ElementsMatch(t, a.Replicas, a.ISR, name)

		for _, id := range a.Replicas {
			var values []string
			for r, err := range w.Server(wire.BrokerID(id)).Service().LocalRecords(p) {
				require.NoError(t, err)
				values = append(values, string(r.Value))
			}
			assert.Equal(t, numbered(name, 5), values, fmt.Sprint("broker ", id))
		}
	}
}

func testUnknownSettings(t *testing.T) {
	g := unpack(t, "RELEASE-1.5")
	require.NoError(t, os.Mkdir(g.path("served"), 0o700))
	require.NoError(t, os.Rename(g.path("later"), g.path("served/broker-1")))
	w, c := g.serve(t, "served", 1, func(*server.Config) {})
	assert.Equal(t, []string{"0/0 kept"}, withoutKeys(readTopic(t, c.Stream(), "future")))

	image := w.Server(1).Service().Image()
	assert.Equal(t, "123456789", image.Topic("future").Settings["retention.bytes"])

	stored, err := json.Marshal(new(metadata.Image).Diff(image))
	require.NoError(t, err)
	assert.Contains(t, string(stored), "file.future.delay.ms")
	assert.Contains(t, string(stored), "log.cleaner.unknown")
	assert.Contains(t, string(stored), "share.record.next.duration.ms")
}
