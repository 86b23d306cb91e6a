package takeover_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkaclient"
	"logbook/engine/stream"
)

// apacheKafka returns the address and data directory of the running Kafka, and a function that starts or stops it.
func apacheKafka(t *testing.T) (address, dir string, run func(what string)) {
	address, dir, node := os.Getenv("LOGBOOK_TEST_KAFKA"), os.Getenv("LOGBOOK_TEST_KAFKA_DATA"), os.Getenv("LOGBOOK_TEST_KAFKA_NODE")
	if address == "" || dir == "" || node == "" {
		t.Skip("make kafka runs this")
	}
	t.Cleanup(func() { os.RemoveAll(dir + ".logbook") })
	t.Cleanup(func() { _ = exec.Command(node, "start", "1").Run() }) // later tests need Kafka running
	return address, dir, func(what string) {
		out, err := exec.Command(node, what, "1").CombinedOutput()
		require.NoError(t, err, string(out))
	}
}

var seed = flag.Uint64("seed", 1, "the first seed of the random workloads")

// Random transactions run under compaction and retention while Kafka and Logbook restart and replace each other, always
// with transactions open.
func TestRandomRoundTripWithApacheKafka(t *testing.T) {
	address, dir, run := apacheKafka(t)
	workloads := []*workload{newWorkload(t, *seed), newWorkload(t, *seed+1)}
	turn := func(h handover) func(*stream.Client) {
		return func(c *stream.Client) {
			for _, w := range workloads {
				w.run(c, h)
			}
		}
	}
	kafka := func(fn func(*stream.Client)) {
		c, err := kafkaclient.Dial(kafkaclient.Options{Brokers: []string{address}})
		require.NoError(t, err)
		defer c.Close()
		fn(c.Client)
		run("stop")
	}
	admin := func() *kadm.Client {
		c, err := kgo.NewClient(kgo.SeedBrokers(address))
		require.NoError(t, err)
		t.Cleanup(c.Close)
		return kadm.NewClient(c)
	}
	table := workloads[0].table.Topic
	kafka(func(c *stream.Client) {
		turn(interrupted)(c)
		setShareStart(t, admin(), "workers", table, 1)
	})
	withClient(t, dir, turn(interrupted))
	withLogbook(t, dir, func(k *kadm.Client) {
		assert.EqualValues(t, 1, shareStart(t, k, "workers", table))
		setShareStart(t, k, "workers", table, 2)
		setShareStart(t, k, "mailers", table, 3)
	})
	withClient(t, dir, turn(continues))
	withClient(t, dir, turn(continues))
	for range 2 {
		run("start")
		kafka(turn(completes))
	}
	withClient(t, dir, turn(interrupted))
	run("start")
	kafka(func(c *stream.Client) {
		for _, w := range workloads {
			w.resume(c, completes)
			w.verify(c)
			start, err := c.Transport().Offset(t.Context(), w.events, stream.Earliest, time.Time{})
			require.NoError(t, err)
			assert.Positive(t, start, "retention has run")
		}
		for group, start := range map[string]int64{"workers": 2, "mailers": 3} {
			assert.Equal(t, start, shareStart(t, admin(), group, table))
			require.NoError(t, c.DeleteGroup(t.Context(), group))
		}
	})
}

// The same workload needs no Java if only Logbook restarts, and Kafka's rules are checked on the files.
func TestRandomRestarts(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for compaction")
	t.Parallel()
	dir, w := unpackGolden(t), newWorkload(t, *seed)
	for range 4 {
		withClient(t, dir, func(c *stream.Client) { w.run(c, continues) })
		checkKafkaRules(t, filepath.Join(dir, w.table.Topic+"-0"), 0)
	}
}

// Apache Kafka and Logbook take turns serving one data directory, and each sees the other's changes. Run this test
// with "make kafka".
func TestAlternatingWithApacheKafka(t *testing.T) {
	address, dir, run := apacheKafka(t)
	kafka := func(use func(k *kadm.Client)) {
		c, err := kgo.NewClient(kgo.SeedBrokers(address))
		require.NoError(t, err)
		defer c.Close()
		k := kadm.NewClient(c)
		require.Eventually(t, func() bool { // wait for the group coordinator
			_, err := k.FetchOffsets(t.Context(), "billing:eu")
			return err == nil
		}, time.Minute, 100*time.Millisecond)
		use(k)
		run("stop")
	}
	const heartbeat = "__debezium-heartbeat.x"
	create := func(k *kadm.Client, partitions int32, name string, settings map[string]*string) {
		r, err := k.CreateTopic(t.Context(), partitions, 1, settings, name)
		require.NoError(t, err)
		require.NoError(t, r.Err)
	}
	bounds := func(k *kadm.Client, topic string) []int64 {
		first, err := k.ListStartOffsets(t.Context(), topic)
		require.NoError(t, err)
		end, err := k.ListCommittedOffsets(t.Context(), topic) // despite its name, this kadm call returns the last stable offsets
		require.NoError(t, err)
		a, _ := first.Lookup(topic, 0)
		b, _ := end.Lookup(topic, 0)
		return []int64{a.Offset, b.Offset}
	}

	kafka(func(k *kadm.Client) {
		for _, name := range []string{"orders", "gone", heartbeat} {
			create(k, 1, name, nil)
			write(t, k, name, 20)
		}
		commit(t, k, "billing:eu", "orders", 0, 5)
		commit(t, k, "mixed", "orders", 0, 7)
		commit(t, k, "mixed", heartbeat, 0, 8)
		commit(t, k, "exactly once", "orders", 0, 5)
		tx, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID("left open"))
		require.NoError(t, err)
		require.NoError(t, tx.BeginTransaction())
		require.NoError(t, tx.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("undecided")}).FirstErr())
		tx.Close()
	})
	for range 4 {
		withLogbook(t, dir, func(k *kadm.Client) {
			write(t, k, "orders", 1)
			assert.EqualValues(t, 5, committed(t, k, "billing:eu", "orders", 0))
			assert.EqualValues(t, 8, committed(t, k, "mixed", heartbeat, 0))
		})
	}
	withLogbook(t, dir, func(k *kadm.Client) {
		assert.Equal(t, []int64{0, 26}, bounds(k, "orders"), "the transaction that Kafka left open is aborted")
		commit(t, k, "billing:eu", "orders", 0, 12)
		create(k, 3, "made-here", map[string]*string{"retention.ms": new("86400000")})
		write(t, k, "made-here", 10)
		r, err := k.DeleteTopic(t.Context(), "gone")
		require.NoError(t, err)
		require.NoError(t, r.Err)
		var below kadm.Offsets
		below.AddOffset("orders", 0, 10, -1)
		_, err = k.DeleteRecords(t.Context(), below)
		require.NoError(t, err)
	})
	run("start")
	kafka(func(k *kadm.Client) {
		assert.EqualValues(t, 12, committed(t, k, "billing:eu", "orders", 0))
		assert.EqualValues(t, 7, committed(t, k, "mixed", "orders", 0))
		assert.Equal(t, []int64{10, 26}, bounds(k, "orders"))
		assert.Equal(t, []int64{0, 10}, bounds(k, "made-here"))
		topics, err := k.ListTopics(t.Context())
		require.NoError(t, err)
		assert.False(t, topics.Has("gone"))
		assert.Len(t, topics["made-here"].Partitions, 3)
		settings, err := k.DescribeTopicConfigs(t.Context(), "made-here")
		require.NoError(t, err)
		for _, c := range settings[0].Configs {
			if c.Key == "retention.ms" {
				assert.Equal(t, "86400000", c.MaybeValue())
			}
		}
		write(t, k, "orders", 5)
		write(t, k, "made-here", 5)
		commit(t, k, "billing:eu", "orders", 0, 18)
		commit(t, k, "mixed", heartbeat, 0, 2) // commit a lower offset than the group had before
	})
	withLogbook(t, dir, func(k *kadm.Client) {
		assert.EqualValues(t, 18, committed(t, k, "billing:eu", "orders", 0))
		assert.EqualValues(t, 2, committed(t, k, "mixed", heartbeat, 0))
		assert.Equal(t, []int64{10, 31}, bounds(k, "orders"))
		assert.Equal(t, []int64{0, 15}, bounds(k, "made-here"))
	})
}
