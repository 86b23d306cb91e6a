package service_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/node"
	"logbook/engine/replica"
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
	assert.ErrorIs(t, maps.Collect(b.all[id].Replicas())[flights].Problem, node.ErrAwaitsRewind)
	assert.NotContains(t, b.clusterStatusOn(id).Leaderless, flights, "an operator would try to elect it")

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

// losePower stops brokers, and discards what they have not fsynced.
func (b *brokers) losePower(ids ...service.BrokerID) {
	disks := map[service.BrokerID]*vfs.Mem{}
	for _, id := range ids {
		disks[id] = b.disks[id].LosePower()
	}
	for _, id := range ids {
		b.kill(id)
	}
	maps.Copy(b.disks, disks)
}

// writeAnywhere writes to whichever broker leads flights, and returns the record's offset.
func (b *brokers) writeAnywhere() (offset int64) {
	b.runUntil("a write", func() bool {
		leader := b.leader(1, flights)
		if leader == replica.None {
			return false
		}
		at, err := b.produce(leader, flights, "new")
		offset = at.BaseOffset
		return err == nil
	})
	return offset
}

// startDeferred returns brokers on which flights has five fsynced records and five others, and the
// groups "behind" and "ahead".
func startDeferred(t *testing.T, n int, kind string) *brokers {
	b := startSettled(t, n, kind)
	b.createTopic("flights", 1, n)
	b.awaitCoordinator()
	b.fill(b.leader(1, flights), 5)
	b.alterFlights("flush.messages", "1000")
	b.fill(b.leader(1, flights), 5)
	b.commitAsKafkaClient("behind", 3)
	b.commitAsKafkaClient("ahead", 10)
	return b
}

func TestPowerFailureWithDeferredFsyncRewindsGroups(t *testing.T) {
	for _, kind := range []string{"quorum", "manual"} {
		for _, all := range [][]service.BrokerID{{1}, {1, 2, 3}} {
			for _, stopsEarly := range []bool{false, true} {
				t.Run(fmt.Sprint(kind, all, stopsEarly), func(t *testing.T) {
					t.Parallel()
					b := startDeferred(t, len(all), kind)
					b.losePower(all...)
					for _, id := range all {
						if stopsEarly { // a clean stop before the check must not cancel it
							b.open(id)
							b.queue = nil
							b.kill(id)
						}
					}
					for _, id := range all {
						b.open(id)
					}

					require.EqualValues(t, 5, b.writeAnywhere())
					assert.EqualValues(t, 5, b.commitOf("ahead").Offset)
					assert.EqualValues(t, 3, b.commitOf("behind").Offset)

					// The check is over, so a commit beyond the end survives an ordinary restart.
					b.advance(3 * time.Second)
					b.commitAsKafkaClient("migrated", 42)
					for _, id := range all {
						b.kill(id)
						b.open(id)
						b.advance(3 * time.Second)
					}
					b.writeAnywhere()
					assert.EqualValues(t, 42, b.commitOf("migrated").Offset)
				})
			}
		}
	}
}

// The log looks as it did after the clean stop.
func TestPowerFailureThatTakesAWholeRunRewindsGroups(t *testing.T) {
	for _, kind := range []string{"quorum", "manual"} {
		b := startDeferred(t, 1, kind)
		b.copyDisk(1)
		b.fill(1, 5)
		b.commitAsKafkaClient("ahead", 15)

		b.losePower(1)
		b.open(1)
		require.EqualValues(t, 10, b.writeAnywhere(), kind)
		assert.EqualValues(t, 10, b.commitOf("ahead").Offset, kind)
	}
}

// The replica outside the ISR has lost nothing, and wins with fewer records than were committed.
func TestWinnerFromOutsideTheISRRewindsGroups(t *testing.T) {
	b := startDeferred(t, 3, "quorum")
	outsider := b.leader(1, flights)%3 + 1
	b.kill(outsider)
	b.advance(3 * time.Second)
	others := slices.DeleteFunc([]service.BrokerID{1, 2, 3}, func(id service.BrokerID) bool { return id == outsider })
	b.fill(b.leader(others[0], flights), 5)
	offsets := map[service.Partition]coordinator.OffsetAndMetadata{flights: {Offset: 15}}
	require.NoError(t, b.awaitErr("a commit", func(done func(error)) {
		at := b.leader(others[0], service.Partition{Topic: coordinator.GroupsTopic})
		b.all[at].Coordinator().CommitClassic("ahead", group.ClassicRequest{Generation: -1}, offsets, done)
	}))

	b.losePower(others...)
	for id := range service.BrokerID(3) {
		b.open(id + 1)
	}
	require.EqualValues(t, 10, b.writeAnywhere())
	assert.EqualValues(t, 10, b.commitOf("ahead").Offset)
}

func TestCleanRestartOfAClusterRewindsNobody(t *testing.T) {
	b := startDeferred(t, 3, "quorum")
	b.commitAsKafkaClient("migrated", 42)
	for id := range service.BrokerID(3) {
		b.all[id+1].Leave()
		b.advance(2 * time.Second)
		b.kill(id + 1)
	}
	for id := range service.BrokerID(3) {
		b.open(id + 1)
	}
	require.EqualValues(t, 10, b.writeAnywhere())
	b.advance(3 * time.Second)
	assert.EqualValues(t, 42, b.commitOf("migrated").Offset)
}

func TestFollowerThatLostItsTailRewindsNobody(t *testing.T) {
	b := startDeferred(t, 3, "quorum")
	b.commitAsKafkaClient("migrated", 42)
	follower := b.leader(1, flights)%3 + 1
	b.losePower(follower)
	b.open(follower)
	b.advance(5 * time.Second)

	b.moveFlights(follower)
	assert.EqualValues(t, 10, b.writeAnywhere())
	assert.EqualValues(t, 10, b.commitOf("ahead").Offset)
	assert.EqualValues(t, 42, b.commitOf("migrated").Offset)
}

// Each copy is consistent in itself, but the commits come from a later one than the partition.
func TestRestoredClusterRewindsGroups(t *testing.T) {
	b := startSettled(t, 3, "quorum")
	b.createTopic("flights", 1, 2)
	b.awaitCoordinator()
	b.moveFlights(1, 2)
	b.moveShards(3)

	copies := map[service.BrokerID]*vfs.Mem{}
	for id := service.BrokerID(1); id <= 3; id++ {
		b.commitAsKafkaClient("ahead", b.writeAnywhere()+1)
		copies[id] = b.copyDisk(id)
	}
	b.losePower(1, 2, 3)
	for id, disk := range copies {
		require.NoError(t, vfs.WriteFileAtomic(disk, "data/accept-old-copy", nil))
		b.disks[id] = disk
	}
	b.restoreFiles(1, partitionDir, vfs.NewMem())

	for _, id := range []service.BrokerID{3, 2, 1} {
		b.open(id)
	}
	require.EqualValues(t, 2, b.writeAnywhere())
	assert.EqualValues(t, 2, b.commitOf("ahead").Offset)
}

func TestSuspectLogsShareTheirRequests(t *testing.T) {
	const partitions = 40
	for _, oldCoordinator := range []bool{false, true} {
		requests := 0
		b := startSettled(t, 3, "quorum", func(c *service.Config) {
			send := c.Send
			c.Send = func(to service.BrokerID, m service.PeerMessage) error {
				if q, ok := m.(coordinator.GroupsRequest); ok && q.Rewind != nil {
					requests++
					if rewind := *q.Rewind; oldCoordinator {
						rewind.More, q.Rewind = nil, &rewind
					}
					m = q
				}
				if r, ok := m.(coordinator.GroupsResponse); ok && r.Rewind != nil && oldCoordinator {
					r.Rewind.All = false
				}
				return send(to, m)
			}
		})
		b.createTopic("flights", partitions, 1)
		b.awaitCoordinator()
		b.moveShards(1)

		offsets := map[service.Partition]coordinator.OffsetAndMetadata{}
		for id := range partitions {
			offsets[service.Partition{Topic: "flights", ID: id}] = coordinator.OffsetAndMetadata{Offset: 7}
		}
		require.NoError(t, b.awaitErr("a commit", func(done func(error)) {
			b.all[1].Coordinator().CommitClassic("g", group.ClassicRequest{Generation: -1}, offsets, done)
		}))

		b.kill(2)
		require.NoError(t, vfs.WriteFileAtomic(b.disks[2], "data/accept-old-copy", nil))
		b.open(2)
		b.advance(5 * time.Second)

		got, err := await(b, "offsets", func(done func(map[service.Partition]int64, error)) {
			b.all[1].Coordinator().Committed("g", 0, done)
		})
		require.NoError(t, err)
		for p := range offsets {
			assert.Equal(t, b.leader(1, p) == 2, got[p] == 0, "%s is at %d", p, got[p])
		}
		assert.Equal(t, oldCoordinator, requests > 2, "%d requests", requests)
	}
}

// This is the runbook "Only replica moved aside", for a copy from the broker's last run.
func TestOldReplicaOnANewDiskRewindsItsGroups(t *testing.T) {
	b, id := startSoleReplica(t, 3, "quorum")
	other := id%3 + 1
	backup := b.disks[id].Kill()
	b.fill(id, 5)
	b.commitAsKafkaClient("ahead", 10)

	b.kill(id)
	b.advance(3 * time.Second)
	b.disks[id] = vfs.NewMem()
	b.open(id)
	b.runUntil("it is alive", func() bool { return b.all[other].Image().Usable(id) })
	b.advance(3 * time.Second)
	b.kill(id)
	require.NoError(t, b.disks[id].MkdirAll(partitionDir))
	b.restoreFiles(id, partitionDir, backup)
	b.open(id)

	b.write(id, flights, "new")
	assert.EqualValues(t, 5, b.commitOf("ahead").Offset)
}

func TestStopDuringAStartKeepsACommitBeyondTheEnd(t *testing.T) {
	for _, kind := range []string{"quorum", "manual"} {
		for steps := range 12 {
			b, id := startSoleReplica(t, 1, kind)
			b.commitAsKafkaClient("ahead", 42)
			for range 2 {
				b.kill(id)
				b.open(id)
				for range steps * steps {
					b.step()
				}
				if kind == "manual" {
					b.queue = nil
				}
			}

			b.kill(id)
			b.open(id)
			b.write(id, flights, "new")
			assert.EqualValues(t, 42, b.commitOf("ahead").Offset, "%s, after %d steps", kind, steps*steps)
		}
	}
}

// This is the runbook "Missing log on a single broker", after a crash that left the checkpoint behind.
func TestLogThatWasMissingForOneRunRewindsItsGroups(t *testing.T) {
	b, id := startSoleReplica(t, 1, "manual")
	backup := b.copyDisk(id)
	b.fill(id, 5)
	b.commitAsKafkaClient("ahead", 10)

	b.crash(id)
	b.restoreFiles(id, partitionDir, vfs.NewMem())
	b.open(id)
	b.advance(time.Second)
	b.kill(id)
	b.restoreFiles(id, partitionDir, backup)
	b.open(id)
	b.write(id, flights, "new")
	assert.EqualValues(t, 5, b.commitOf("ahead").Offset)
}
