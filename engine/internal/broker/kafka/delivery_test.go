package kafka_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
	"logbook/engine/server"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestDelivery")
	seedCount = flag.Uint64("seeds", 0, "how many seeds TestDelivery runs; 0 selects the default")
)

// TestDelivery checks what real clients hand to their programs against a model of what the
// producers were told. A seed fixes the settings and the writes, but not the scheduling.
func TestDelivery(t *testing.T) {
	for _, seed := range deliverySeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			s := drawScenario(rng)
			run := func(t *testing.T) {
				// t.Log would be lost if a client panicked in a goroutine of its own.
				fmt.Printf("TestDelivery -first %d -seeds 1: %+v\n", seed, s)
				unread := s.run(t, rng)
				if slices.Contains(fixedSeeds, seed) {
					assert.Positive(t, unread, "the event came too late; choose another seed")
				}
			}

			if s.needsRealTime() {
				t.Parallel()
				run(t)
			} else {
				synctest.Test(t, run)
			}
		})
	}
}

// A change to the draws needs new seeds, which the mutants in these comments must fail.
var fixedSeeds = []uint64{
	30, 49, 90, // aborted-listed-twice
	7, 112, // empty-batches-sent
	28, 53, 57, // fetch-returns-removed-tail
	9,                                                  // false-truncation
	1, 2, 4, 15, 17, 20, 21, 26, 27, 45, 130, 254, 264, // each group, event and codec
}

func deliverySeeds() (seeds []uint64) {
	count := *seedCount
	if count == 0 && *firstSeed == 1 && !testmode.Exhaustive {
		return fixedSeeds
	}
	if count == 0 {
		count = 300
	}

	for i := range count {
		seeds = append(seeds, *firstSeed+i)
	}
	return seeds
}

// A scenario is a log, a way to read it, and an event during the read.
type scenario struct {
	Partitions    int
	Producers     []string
	Codec         string
	SegmentBytes  int
	Compact       bool
	Purge         bool // compaction removes tombstones and markers at once
	DeleteRecords bool

	Client, Group                      string
	Committed                          bool // read_committed
	MinBytes, MaxBytes, PartitionBytes int32
	WaitMillis                         int
	Middle                             bool // start at a random record
	Live                               bool // read during the writes instead of after them
	Follower                           bool

	Event string
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func drawScenario(rng *rand.Rand) scenario {
	// zstd is rarer, because it runs in real time.
	codecs := []string{"none", "none", "none", "gzip", "gzip", "snappy", "snappy", "lz4", "lz4", "zstd"}
	s := scenario{
		Partitions:    pick(rng, 1, 2, 3),
		Codec:         pick(rng, codecs...),
		SegmentBytes:  pick(rng, 1024, 1024, 4096, 1<<20),
		Compact:       pick(rng, false, true),
		Purge:         pick(rng, false, true),
		DeleteRecords: pick(rng, false, false, true),

		Client:         pick(rng, "franz-go", "franz-go", "kafka-go"),
		Group:          pick(rng, "none", "classic", "kip-848", "share"),
		Committed:      pick(rng, false, true, true),
		MinBytes:       pick[int32](rng, 1, 2000, 100_000),
		MaxBytes:       pick[int32](rng, 100, 3000, 1<<20, 50<<20),
		PartitionBytes: pick[int32](rng, 100, 1500, 1<<20, 1<<20),
		WaitMillis:     pick(rng, 50, 100, 500),
		Middle:         pick(rng, false, true),
		Live:           pick(rng, false, true),
		Follower:       pick(rng, false, false, true),

		Event: pick(rng, "none", "join", "leave", "restart", "failover"),
	}
	for range 1 + rng.IntN(4) {
		kind := pick(rng, "plain", "idempotent", "transactional", "transactional")
		s.Producers = append(s.Producers, kind)
	}

	if s.SegmentBytes == 1<<20 {
		s.Compact = false // no segment fills up, so every record must remain
	}
	if s.Client == "kafka-go" {
		s.Group = pick(rng, "none", "classic")   // it has no newer group protocol
		s.Follower = false                       // it sends no rack
		s.PartitionBytes = s.MaxBytes            // it has one setting for both
		s.MinBytes = min(s.MinBytes, s.MaxBytes) // it refuses more
	}
	if s.Group == "share" {
		s.Follower = false // only leaders serve ShareFetch
	}
	if s.Group == "none" {
		s.Event = pick(rng, "none", "restart", "failover") // there are no members
	}
	return s
}

func (s scenario) brokerFails() bool { return s.Event == "restart" || s.Event == "failover" }

// needsRealTime reports whether a client cannot run under testing/synctest. Both use the channels
// of their zstd decoders outside the bubble. A kafka-go member's heartbeat waits on a mutex for its
// commit, which would stop the clock during an outage.
func (s scenario) needsRealTime() bool {
	return s.Codec == "zstd" || (s.Client == "kafka-go" && s.Group != "none" && s.Event == "failover")
}

// run returns how many records were written but unread at the event.
func (s scenario) run(t *testing.T, rng *rand.Rand) (unread int) {
	c := s.startCluster(t)
	m := &model{scenario: s, start: make([]int64, s.Partitions), deleted: make([]int64, s.Partitions)}
	w := newWorkload(t, c, m, rng)
	r := &readers{scenario: s, t: t, cluster: c}
	defer r.stop()

	if s.Live {
		w.write(20)
		r.start(w.chooseStart())
		w.write(35)
		r.pause()
		w.write(5)
		w.deleteRecords()
	} else {
		w.write(60)
		w.deleteRecords()
		w.write(40)
		w.finish()
		time.Sleep(time.Second) // for compaction
		r.pause()
		r.start(w.chooseStart())
		r.await(func(got []delivered) bool { return len(got) > 0 })
	}

	s.causeEvent(c, r, rng)
	unread = len(m.missing(r.received()))
	r.resume()

	// A client may have buffered the whole log. New records make it fetch after the event.
	if s.Live {
		w.write(40)
		w.finish()
	} else if s.Event != "none" {
		time.Sleep(300 * time.Millisecond) // for the heartbeat that starts a rebalance
		w.endPartitions("after")
	}

	r.await(func(got []delivered) bool { return len(m.missing(got)) == 0 })
	time.Sleep(time.Second) // for records that must not come
	r.stop()

	assert.Empty(t, m.missing(r.got), "the reader skipped these records, or stalled before them")
	assert.NoError(t, m.check(r.got))
	return unread
}

func (s scenario) startCluster(t *testing.T) *kafkatest.Cluster {
	opt := kafkatest.Options{InMemory: !s.needsRealTime()}
	if s.Follower || s.Event == "failover" {
		opt.Brokers = 3
	}
	opt.Configure = func(id int, c *server.Config) {
		c.Rack = fmt.Sprint(id)
		c.MaintainEvery = 300 * time.Millisecond
	}
	c := kafkatest.Start(t, opt)

	settings := map[string]string{"segment.bytes": fmt.Sprint(s.SegmentBytes)}
	if s.Compact {
		settings["cleanup.policy"] = "compact,delete"
	}
	if s.Purge {
		settings["delete.retention.ms"] = "1"
	}
	c.CreateTopic("t", s.Partitions, settings)
	return c
}

func (s scenario) causeEvent(c *kafkatest.Cluster, r *readers, rng *rand.Rand) {
	switch s.Event {
	case "join":
		r.join()
	case "leave":
		r.leave()
	case "restart":
		id := 1 + rng.IntN(len(c.Addrs()))
		stop := pick(rng, c.Stop, c.Crash)
		stop(id)
		c.Restart(id)
	case "failover":
		c.Crash(c.Leader("t", 0))
	}
}
