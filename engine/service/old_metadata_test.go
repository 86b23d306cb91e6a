package service_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// copyDisk stops a broker, copies its disk, and starts it again.
func (b *brokers) copyDisk(id service.BrokerID) *vfs.Mem {
	b.kill(id)
	image := b.disks[id].Kill()
	b.open(id)
	b.advance(3 * time.Second)
	return image
}

// restoreMetadata replaces only the metadata log of a stopped broker.
func (b *brokers) restoreMetadata(id service.BrokerID, from *vfs.Mem) {
	b.restoreFiles(id, "data/"+metadata.LogName, from)
}

// startSettled starts brokers, and waits until they can create topics.
func startSettled(t *testing.T, n int, kind string, edits ...func(*service.Config)) *brokers {
	b := start(t, n, func(c *service.Config) {
		c.Controller = kind
		for _, edit := range edits {
			edit(c)
		}
	})
	b.advance(3 * time.Second)
	return b
}

// ledBy returns a partition of "flights" that a broker leads.
func (b *brokers) ledBy(id service.BrokerID) service.Partition {
	for i, a := range b.all[1].Image().Topic("flights").Partitions {
		if a.Leader == id {
			return service.Partition{Topic: "flights", ID: i}
		}
	}
	b.t.Fatalf("broker %d leads no partition", id)
	return flights
}

// countOwn returns the number of records in a broker's own replica.
func (b *brokers) countOwn(id service.BrokerID, p service.Partition) (n int) {
	for _, err := range b.all[id].LocalRecords(p) {
		require.NoError(b.t, err)
		n++
	}
	return n
}

func (b *brokers) alterFlights(name, to string) {
	b.t.Helper()
	change := controller.TopicChange{Name: "flights", Settings: map[string]*string{name: &to}}
	require.NoError(b.t, b.changeTopic(change))
	b.advance(time.Second)
}

func (b *brokers) deleteFlights() {
	b.t.Helper()
	require.NoError(b.t, b.changeTopic(controller.TopicChange{Name: "flights", Delete: true}))
	b.advance(time.Second)
}

// oldMetadataHistories have two parts, between which the metadata log is copied. They start with the
// topic "flights", and end with it. create makes it anew.
var oldMetadataHistories = map[string]struct {
	before, after func(b *brokers, create func())
}{
	"retention turned off": {
		func(b *brokers, _ func()) { b.alterFlights("retention.ms", "20000") },
		func(b *brokers, _ func()) { b.alterFlights("retention.ms", "-1") },
	},
	"created again": {
		func(b *brokers, _ func()) { b.deleteFlights() },
		func(_ *brokers, create func()) { create() },
	},
	"deleted and created again": {
		func(*brokers, func()) {},
		func(b *brokers, create func()) {
			b.deleteFlights()
			create()
		},
	},
}

// runOldMetadataHistory leaves a broker stopped, with an old metadata log and a record in the
// partition that it returns. It also returns the disk with the current metadata log.
func (b *brokers) runOldMetadataHistory(name string, id service.BrokerID) (service.Partition, *vfs.Mem) {
	create := func() { b.createTopic("flights", len(b.all), 1) }
	create()
	oldMetadataHistories[name].before(b, create)
	old := b.copyDisk(id)
	oldMetadataHistories[name].after(b, create)

	p := b.ledBy(id)
	b.write(id, p, "newer")
	b.kill(id)
	current := b.disks[id].Kill()
	b.restoreMetadata(id, old)
	return p, current
}

func TestOlderMetadataLogIsRefused(t *testing.T) {
	for _, kind := range []string{"manual", "quorum"} {
		for _, n := range []int{1, 3} {
			for name := range oldMetadataHistories {
				t.Run(fmt.Sprint(kind, " ", n, " ", name), func(t *testing.T) {
					b := startSettled(t, n, kind)
					p, current := b.runOldMetadataHistory(name, 1)

					for range 2 {
						_, err := b.tryOpen(1)
						require.ErrorContains(t, err, "is older than the partition")
					}

					b.restoreMetadata(1, current)
					b.open(1)
					assert.Equal(t, 1, b.countOwn(1, p))
				})
			}
		}
	}
}

// Under the manual controller, the other brokers get the current metadata from the first.
func TestOlderCopyOfMetadataCatchesUp(t *testing.T) {
	for name := range oldMetadataHistories {
		t.Run(name, func(t *testing.T) {
			b := startSettled(t, 3, "manual")
			p, _ := b.runOldMetadataHistory(name, 2)

			b.open(2)
			b.advance(time.Minute)
			b.write(2, p, "newest")
			assert.Equal(t, 2, b.countOwn(2, p))
		})
	}
}

func TestCurrentMetadataLogIsAccepted(t *testing.T) {
	t.Run("a whole backup", func(t *testing.T) {
		b := startSettled(t, 1, "manual")
		b.createTopic("flights", 1, 1)
		b.write(1, flights, "a")
		backup := b.copyDisk(1)
		b.write(1, flights, "b")

		b.kill(1)
		b.disks[1] = backup
		b.open(1)
		assert.Equal(t, 1, b.countOwn(1, flights))
	})

	t.Run("a power failure without fsync", func(t *testing.T) {
		b := startSettled(t, 1, "manual", func(c *service.Config) { c.Log.Sync = commitlog.SyncOS })
		b.createTopic("flights", 1, 1)
		b.copyDisk(1)
		b.write(1, flights, "a")

		crashed := b.disks[1].LosePower()
		b.kill(1)
		b.disks[1] = crashed
		b.open(1)
	})

	t.Run("the first-alive controller's", func(t *testing.T) {
		b := startSettled(t, 1, "first-alive")
		b.createTopic("flights", 1, 1)
		b.write(1, flights, "a")

		b.kill(1)
		b.edit = nil
		b.open(1)
		assert.Equal(t, 1, b.countOwn(1, flights))
	})

	t.Run("a crash at each step of a recreation", func(t *testing.T) {
		for _, kind := range []string{"manual", "quorum"} {
			b := startSettled(t, 1, kind)
			b.createTopic("flights", 1, 1)
			b.copyDisk(1)
			b.write(1, flights, "a")

			var crashes []*vfs.Mem
			disk := b.disks[1]
			disk.After = func(vfs.Op) { crashes = append(crashes, disk.Kill(), disk.LosePower()) }
			b.deleteFlights()
			b.createTopic("flights", 1, 1)
			b.write(1, flights, "b")
			disk.After = nil

			for _, crashed := range crashes {
				b.kill(1)
				b.disks[1] = crashed
				b.open(1)
			}
		}
	})
}

// The broker that owns the metadata returns with a disk that lacks what the others know.
func TestManualControllerWithLostMetadata(t *testing.T) {
	disks := map[string]func(old *vfs.Mem) *vfs.Mem{
		"empty disk":                           func(*vfs.Mem) *vfs.Mem { return vfs.NewMem() },
		"empty disk, with the name used again": func(*vfs.Mem) *vfs.Mem { return vfs.NewMem() },
		"old disk":                             func(old *vfs.Mem) *vfs.Mem { return old },
	}
	for name, replace := range disks {
		t.Run(name, func(t *testing.T) {
			b := startSettled(t, 3, "manual", seedEachStart())
			b.createTopic("flights", 3, 1)
			b.alterFlights("retention.ms", "20000")
			old := b.copyDisk(1)
			b.alterFlights("retention.ms", "-1")
			p := b.ledBy(2)
			b.write(2, p, "a")
			for id := range service.BrokerID(3) {
				b.kill(id + 1)
			}

			b.disks[1] = replace(old)
			b.open(1)
			if name == "empty disk, with the name used again" {
				b.createTopic("flights", 1, 1)
				b.alterFlights("retention.ms", "1")
				b.alterFlights("retention.ms", "2")
				b.alterFlights("retention.ms", "3")
				b.deleteFlights()
			}
			b.open(2)
			b.open(3)
			b.advance(time.Minute)

			assert.Equal(t, 1, b.countOwn(2, p))
			assert.False(t, b.all[1].CaughtUp(), "it must not list topics")
			assert.Regexp(t, `is empty or old.*"flights".*Lost disk without`, b.all[1].ControllerProblem())
			_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
				b.all[1].CreateTopic(controller.TopicSpec{Name: "trains", Partitions: 1, Replication: 1}, done)
			})
			require.ErrorContains(t, err, "is empty or old")

			// The runbook: an empty data directory, with another broker's metadata log.
			b.kill(1)
			b.kill(2)
			b.disks[1] = vfs.NewMem()
			require.NoError(t, b.disks[1].MkdirAll("data/"+metadata.LogName))
			b.restoreMetadata(1, b.disks[2])
			b.open(1)
			b.open(2)
			b.advance(3 * time.Second)

			assert.Empty(t, b.all[1].ControllerProblem())
			b.createTopic("trains", 1, 3)
			b.write(2, p, "b")
			assert.Equal(t, 2, b.countOwn(2, p))
		})
	}
}

// seedEachStart keeps a broker from drawing the IDs of its earlier runs.
func seedEachStart() func(*service.Config) {
	starts := byte(0)
	return func(c *service.Config) {
		starts++
		c.Random = rand.NewChaCha8([32]byte{starts})
	}
}

// A broker that was down can have missed any number of changes, which is no sign of lost metadata.
func TestManualBrokerMissesRecreations(t *testing.T) {
	for deletions := 1; deletions <= 2; deletions++ {
		for _, recreate := range []bool{false, true} {
			b := startSettled(t, 2, "manual", seedEachStart())
			b.createTopic("flights", 1, 2)
			b.write(b.leader(1, flights), flights, "a")
			b.kill(2)

			create := func() {
				spec := controller.TopicSpec{Name: "flights", Partitions: 1, Replicas: controller.Replicas{{1}}}
				_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
					b.all[1].CreateTopic(spec, done)
				})
				require.NoError(t, err)
			}
			b.deleteFlights()
			if deletions == 2 {
				create()
				b.deleteFlights()
			}
			if recreate {
				create()
			}

			b.open(2)
			b.advance(3 * time.Second)
			assert.Empty(t, b.all[1].ControllerProblem())
			assert.Equal(t, b.all[1].AppliedIndex(), b.all[2].AppliedIndex())
			assert.Empty(t, b.disks[2].Files(flightsDir+"/partition-000000"))
		}
	}
}
