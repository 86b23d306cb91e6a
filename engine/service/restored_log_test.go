package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
	"logbook/engine/vfs"
)

const highWatermarks = "data/high-watermarks"

// restoreFiles replaces one directory of a stopped broker.
func (b *brokers) restoreFiles(id service.BrokerID, dir string, from *vfs.Mem) {
	disk := b.disks[id].Kill()
	for _, name := range disk.Files(dir) {
		require.NoError(b.t, disk.Remove(name))
	}
	for _, name := range from.Files(dir) {
		data, err := vfs.ReadFile(from, name, 1<<30)
		require.NoError(b.t, err)
		require.NoError(b.t, vfs.WriteNew(disk, name, data))
	}
	b.disks[id] = disk
}

// crash stops a broker without a clean shutdown.
func (b *brokers) crash(id service.BrokerID) {
	disk := b.disks[id].Kill()
	b.kill(id)
	b.disks[id] = disk
}

// startSoleReplica returns brokers, of which the result has the only replica of flights, with five records.
func startSoleReplica(t *testing.T, n int, kind string) (*brokers, service.BrokerID) {
	b := startSettled(t, n, kind)
	b.createTopic("flights", 1, 1)
	b.awaitCoordinator()
	id := b.leader(1, flights)
	b.fill(id, 5)
	return b, id
}

func TestRestoredLogRewindsItsGroups(t *testing.T) {
	stops := map[string]func(b *brokers, id service.BrokerID){
		"clean stop":         (*brokers).kill,
		"lagging checkpoint": (*brokers).crash,
		"no checkpoint": func(b *brokers, id service.BrokerID) {
			b.kill(id)
			require.NoError(b.t, b.disks[id].Remove(highWatermarks))
		},
	}
	for kind, n := range map[string][]int{"quorum": {1, 3}, "manual": {1}} {
		for _, n := range n {
			for name, stop := range stops {
				t.Run(fmt.Sprint(kind, " ", n, " ", name), func(t *testing.T) {
					t.Parallel()
					b, id := startSoleReplica(t, n, kind)
					backup := b.copyDisk(id)
					b.commitAsKafkaClient("behind", 3)
					b.joinFlights("running")
					b.fill(id, 5)
					b.commitAsKafkaClient("ahead", 10)

					stop(b, id)
					b.restoreFiles(id, partitionDir, backup)
					b.open(id)
					b.write(id, flights, "new")

					assert.EqualValues(t, 5, b.commitOf("ahead").Offset)
					assert.EqualValues(t, 3, b.commitOf("behind").Offset)
					assert.Equal(t, 6, b.countOwn(id, flights))
				})
			}
		}
	}
}

// Only the checkpoint shows a copy that was taken during the broker's last run.
func TestRestoredLogOfTheLastRun(t *testing.T) {
	b, id := startSoleReplica(t, 1, "quorum")
	backup := b.disks[id].Kill()
	b.fill(id, 5)
	b.commitAsKafkaClient("ahead", 10)

	b.kill(id)
	b.restoreFiles(id, partitionDir, backup)
	b.open(id)
	b.write(id, flights, "new")
	assert.EqualValues(t, 5, b.commitOf("ahead").Offset)
}

func TestRestoredLogWaitsForTheCoordinator(t *testing.T) {
	b, id := startSoleReplica(t, 3, "quorum")
	coordinator := id%3 + 1
	b.moveShards(coordinator)
	backup := b.copyDisk(id)
	b.fill(id, 5)
	b.commitAsKafkaClient("ahead", 10)

	b.kill(id)
	b.kill(coordinator)
	b.restoreFiles(id, partitionDir, backup)
	b.open(id)
	b.advance(30 * time.Second)
	_, err := b.produce(id, flights, "early")
	require.Error(t, err)

	b.open(coordinator)
	b.write(id, flights, "new")
	assert.EqualValues(t, 5, b.commitOf("ahead").Offset)
}

// Kafka stores any offset that a client commits.
func TestIntactLogKeepsACommitBeyondItsEnd(t *testing.T) {
	for _, kind := range []string{"quorum", "manual"} {
		t.Run(kind, func(t *testing.T) {
			b, id := startSoleReplica(t, 1, kind)
			b.commitAsKafkaClient("ahead", 42)

			for _, stop := range []func(service.BrokerID){b.kill, b.crash, b.crash, b.kill, b.kill} {
				stop(id)
				b.open(id)
				b.advance(3 * time.Second)
				assert.EqualValues(t, 42, b.commitOf("ahead").Offset)
			}
		})
	}
}
