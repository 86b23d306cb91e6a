package service_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// With 2 KB segments, size-based retention deletes old segments until about 5 KB remain.
func TestTopicRetention(t *testing.T) {
	b := start(t, 1, nil)
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Settings: topic.Settings{"segment.bytes": "2048", "retention.bytes": "5120"}}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
	require.NoError(t, err)
	for i := range 100 {
		_, err := b.produce(1, flights, fmt.Sprintf("%0100d", i))
		require.NoError(t, err)
	}
	look := func() (start, end int64) {
		f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 99, MaxBytes: 1}}})[0]
		require.NoError(t, f.Err)
		return f.PartitionState.LogStartOffset, f.PartitionState.LogEndOffset
	}
	b.advance(time.Minute)
	start, end := look()
	assert.Equal(t, int64(100), end)
	assert.InDelta(t, 100-5120/170-5, start, 8, "about 5 KB are left, of 170 bytes a batch")

	// Time-based retention also rolls and deletes the active segment.
	require.NoError(t, b.changeTopic(controller.TopicChange{
		Name: "flights", Settings: map[string]*string{"retention.ms": new("60000"), "retention.bytes": nil},
	}))
	b.advance(5 * time.Minute)
	start, end = logBounds(b)
	assert.Equal(t, end, start)
}

func logBounds(b *brokers) (start, end int64) {
	f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 100, MaxBytes: 1}}})[0]
	return f.PartitionState.LogStartOffset, f.PartitionState.LogEndOffset
}

// A compacted topic keeps the last record of each key, on every replica.
func TestCompactedTopic(t *testing.T) {
	b := start(t, 3, nil)
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Settings: topic.Settings{"cleanup.policy": "compact", "segment.bytes": "1024"}}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
	require.NoError(t, err)
	for i := range 100 {
		b.runUntil("the write is stored", func() bool {
			q := service.Produce{Topic: "flights", Batch: b.keyedBatch(fmt.Sprint("k", i%5), fmt.Sprint(i))}
			_, err := await(b, "a produce", func(done func(service.Produced, error)) { b.all[b.leader(1, flights)].Produce(q, done) })
			return err == nil
		})
	}
	b.advance(2 * time.Minute)
	got := b.read(flights)
	assert.Less(t, len(got), 40)
	for _, want := range []string{"95", "96", "97", "98", "99"} {
		assert.Contains(t, got, want)
	}
	for id := range b.all {
		n := 0
		for _, err := range b.all[id].LocalRecords(flights) {
			require.NoError(t, err)
			n++
		}
		assert.Less(t, n, 40, "broker %d", id)
	}
}

// isolable is a cluster of three in which broker 2 can be cut off. Maintenance runs only when the
// test asks for it, or when a broker finds it urgent.
type isolable struct {
	*brokers
	cut bool
	p   service.Partition // of "flights", led by broker 2
}

func startIsolable(t *testing.T, kind string, replication int, settings topic.Settings) *isolable {
	b := &isolable{}
	b.brokers = startSettled(t, 3, kind, func(c *service.Config) {
		c.MaintainEvery = time.Hour
		from, send := c.ID, c.Send
		c.Send = func(to service.BrokerID, m service.PeerMessage) error {
			if b.cut && from != to && (from == 2 || to == 2) {
				return nil
			}
			return send(to, m)
		}
	})

	spec := controller.TopicSpec{Name: "flights", Partitions: 3, Replication: replication, Settings: settings}
	_, err := await(b.brokers, "a topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(spec, done)
	})
	require.NoError(t, err)
	b.advance(time.Second)
	b.p = b.ledBy(2)
	return b
}

// writeSegments writes records of one key, each of which takes a segment.
func (b *isolable) writeSegments(n int) {
	for range n {
		q := service.Produce{
			Topic: "flights", Partition: b.p.ID, Batch: b.keyedBatch("key", strings.Repeat("x", 3000)),
		}
		_, err := await(b.brokers, "a produce", func(done func(service.Produced, error)) {
			b.all[2].Produce(q, done)
		})
		require.NoError(b.t, err)
	}
	b.advance(time.Second)
}

// maintainAndCount runs maintenance on broker 2, and returns the number of records left there.
func (b *isolable) maintainAndCount() int {
	require.NoError(b.t, b.all[2].Maintain())
	return b.countOwn(2, b.p)
}

// Broker 2 misses the change that saves its records, before any of them is due.
func TestOutdatedSettingsDeleteNothing(t *testing.T) {
	faults := map[string]func(*isolable){
		"cut off": func(b *isolable) { b.cut = true },
		"restarted while cut off": func(b *isolable) {
			b.cut = true
			b.kill(2)
			b.open(2)
		},
		// It keeps its lease.
		"full metadata log": func(b *isolable) { b.disks[2].Inject(diskFull("data/" + metadata.LogName)) },
	}
	changes := map[string]struct {
		settings topic.Settings
		name, to string
	}{
		"retention": {topic.Settings{"retention.ms": "10000"}, "retention.ms", "-1"},
		"compaction": {
			topic.Settings{"cleanup.policy": "compact", "min.compaction.lag.ms": "10000"},
			"cleanup.policy", "delete",
		},
	}

	for _, kind := range []string{"quorum", "manual"} {
		for _, replication := range []int{1, 3} {
			for fault, strike := range faults {
				for name, change := range changes {
					t.Run(fmt.Sprint(kind, " ", replication, " ", fault, " ", name), func(t *testing.T) {
						b := startIsolable(t, kind, replication, change.settings)
						b.writeSegments(4)

						strike(b)
						b.advance(2 * time.Second)
						b.runUntil("the change is made", func() bool {
							settings := map[string]*string{change.name: &change.to}
							return b.changeTopic(controller.TopicChange{Name: "flights", Settings: settings}) == nil
						})
						b.advance(12 * time.Second)
						assert.Equal(t, 4, b.maintainAndCount())

						b.cut = false
						b.disks[2].Inject(nil)
						b.advance(3 * time.Second)
						assert.Equal(t, 4, b.maintainAndCount())
					})
				}
			}
		}
	}
}

func TestIsolatedBrokerDeletesWhatWasDue(t *testing.T) {
	for _, kind := range []string{"quorum", "manual"} {
		t.Run(kind, func(t *testing.T) {
			b := startIsolable(t, kind, 1, topic.Settings{"retention.ms": "10000"})
			b.writeSegments(3)
			b.advance(10 * time.Second)
			b.writeSegments(2)

			b.cut = true
			b.advance(15 * time.Second)
			assert.Equal(t, 2, b.maintainAndCount())

			b.cut = false
			b.advance(5 * time.Second)
			assert.Zero(t, b.countOwn(2, b.p), "the rest goes without waiting for the next periodic run")
		})
	}
}

func TestIsolatedBrokerAndRetentionBySize(t *testing.T) {
	settings := topic.Settings{"retention.bytes": "5000"}

	t.Run("exceeded before the lease ended", func(t *testing.T) {
		b := startIsolable(t, "quorum", 1, settings)
		b.writeSegments(5)
		b.cut = true
		b.advance(3 * time.Second)
		assert.Equal(t, 2, b.maintainAndCount())
	})

	t.Run("exceeded without a controller", func(t *testing.T) {
		b := startIsolable(t, "manual", 1, settings)
		b.cut = true
		b.advance(3 * time.Second)
		b.writeSegments(5)
		assert.Equal(t, 5, b.maintainAndCount())

		b.cut = false
		b.advance(3 * time.Second)
		assert.Equal(t, 2, b.countOwn(2, b.p))
	})
}

// Nobody else can change a single broker's settings.
func TestSingleBrokerRetainsWithoutItsMetadataLog(t *testing.T) {
	for _, kind := range []string{"quorum", "manual"} {
		b := startSettled(t, 1, kind)
		b.createTopic("flights", 1, 1)
		b.alterFlights("retention.ms", "10000")
		b.write(1, flights, "a")

		b.disks[1].Inject(diskFull("data/" + metadata.LogName))
		b.all[1].ChangeTopic(controller.TopicChange{Name: "flights", Delete: true}, func(error) {})
		b.advance(time.Minute)
		assert.Zero(t, b.countOwn(1, flights), kind)
		b.disks[1].Inject(nil)
	}
}

// A follower that returns after retention was lowered neither copies nor saves the expired records.
func TestReturningFollowerSkipsExpiredRecords(t *testing.T) {
	b := startIsolable(t, "quorum", 3, nil)
	b.writeSegments(2)
	b.kill(3)
	b.advance(2 * time.Second)
	b.writeSegments(2)

	b.alterFlights("retention.ms", "500")
	require.Zero(t, b.countOwn(2, b.p), "retention does not wait for its periodic run")

	b.open(3)
	b.awaitLeader(b.p, 1, 2, 3)
	assert.Zero(t, b.countOwn(3, b.p))
	saved, err := commitlog.Asides(b.disks[3], topic.PartitionDir(flightsDir, b.p.ID), nil)
	require.NoError(t, err)
	assert.Empty(t, saved)
}

// Each replica rolls its segments by itself, so the log start can pass a follower's active one.
func TestFollowerFreesASegmentThatItRollsLate(t *testing.T) {
	b := startIsolable(t, "quorum", 3, topic.Settings{"retention.ms": "10000"})
	b.writeSegments(1)
	b.advance(10 * time.Second)
	require.Zero(t, b.maintainAndCount())
	b.advance(time.Second)

	require.NoError(t, b.all[3].Maintain())
	dir := topic.PartitionDir(flightsDir, b.p.ID)
	assert.NotContains(t, b.disks[3].Files(dir), dir+"/00000000000000000000.log")
	assert.Contains(t, b.disks[3].Files(dir), dir+"/00000000000000000001.log")
}

// inspectFlights describes the files of the first partition of the topic flights.
func (b *brokers) inspectFlights(id service.BrokerID) *commitlog.Inspection {
	b.t.Helper()
	in, err := commitlog.Inspect(b.disks[id], topic.PartitionDir("data/topics/flights", 0))
	require.NoError(b.t, err)
	return in
}

// startWithFlights starts one broker with the topic flights, and maintenance every second.
func startWithFlights(t *testing.T, settings topic.Settings) *brokers {
	b := start(t, 1, func(c *service.Config) { c.MaintainEvery = time.Second })
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Settings: settings}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(spec, done)
	})
	require.NoError(t, err)
	return b
}

// writeAged stores a record in the topic flights, with its key as the value.
func (b *brokers) writeAged(key string, age time.Duration) {
	b.t.Helper()
	r := record.Record{Key: []byte(key), Value: []byte(key), Timestamp: b.now.Add(-age)}
	batch, err := b.all[1].NewBatch([]record.Record{r})
	require.NoError(b.t, err)

	_, err = await(b, "a produce", func(done func(service.Produced, error)) {
		b.all[1].Produce(service.Produce{Topic: "flights", Batch: batch}, done)
	})
	require.NoError(b.t, err)
}

func TestReplayOfOldRecords(t *testing.T) {
	const hour = "3600000"
	for name, c := range map[string]struct {
		settings          topic.Settings
		segments, records int
	}{
		"defaults":  {nil, 1, 10},
		"compacted": {topic.Settings{"cleanup.policy": "compact"}, 1, 10},
		"expired":   {topic.Settings{"retention.ms": hour}, 1, 0},
		"overdue for compaction": {
			topic.Settings{"cleanup.policy": "compact", "max.compaction.lag.ms": hour}, 2, 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := startWithFlights(t, c.settings)
			for range 10 {
				b.writeAged("k", 30*24*time.Hour)
				b.advance(2 * time.Second)
			}

			segments, records := b.inspectFlights(1).Segments, 0
			for _, s := range segments {
				records += s.Records
			}
			assert.Len(t, segments, c.segments)
			assert.Equal(t, c.records, records)
		})
	}
}

// Under retention.bytes, replaced values would push out the latest values of other keys.
func TestSettingsThatRemoveAFewReplacedValuesAtOnce(t *testing.T) {
	for setting, want := range map[string]int{"retention.ms": 12, "max.compaction.lag.ms": 11, "retention.bytes": 11} {
		t.Run(setting, func(t *testing.T) {
			b := startWithFlights(t, topic.Settings{
				"cleanup.policy": "compact,delete", "segment.ms": "1", setting: "1000000000",
			})
			b.writeAged("small", 0)
			for i := range 10 {
				b.writeAged(strings.Repeat(fmt.Sprint(i), 60_000), 0)
			}
			b.advance(2 * time.Second)

			b.writeAged("small", 0)
			b.advance(2 * time.Second)
			assert.Len(t, b.read(flights), want)
		})
	}
}

func TestCompactionMergesWithoutPostponingRetention(t *testing.T) {
	for policy, want := range map[string]struct {
		segments int
		start    int64
	}{"compact": {2, 0}, "compact,delete": {3, 2}} {
		t.Run(policy, func(t *testing.T) {
			b := startWithFlights(t, topic.Settings{
				"cleanup.policy": policy, "segment.ms": "1", "retention.ms": "3600000",
			})
			old, current := b.now.Add(-59*time.Minute), b.now
			for i, key := range []string{"a", "b", "c", "d"} {
				b.writeAged(key, b.now.Sub([]time.Time{old, current}[i/2]))
				b.advance(2 * time.Second)
			}
			assert.Len(t, b.inspectFlights(1).Segments, want.segments)

			b.advance(time.Minute)
			assert.Equal(t, want.start, b.inspectFlights(1).Start)
		})
	}
}

func TestTopicDeletedDuringMaintenanceIsNoError(t *testing.T) {
	var meanwhile func()
	b := start(t, 1, func(c *service.Config) {
		now := c.Log.Now
		c.Log.Now = func() time.Time {
			if f := meanwhile; f != nil {
				meanwhile = nil
				f()
			}
			return now()
		}
	})
	b.createTopic("flights", 1, 1)
	b.write(1, flights, "a")

	meanwhile = func() { // the pass first reads the clock after it has found the topic
		b.deleteTopic("flights")
		b.advance(time.Second)
	}
	require.NoError(t, b.all[1].Maintain())
	assert.Nil(t, b.all[1].Image().Topic("flights"))
}
