package takeover_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/commitlog"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/migrate/takeover"
	"logbook/engine/internal/testkit/datacompat"
	"logbook/engine/kafkaclient"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// unpackGolden extracts a data directory written by Apache Kafka 4.3.1.
func unpackGolden(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "kafka")
	files, err := datacompat.ReadArchive("../kafkadir/testdata/kafka-4.3.1.tar.gz")
	require.NoError(t, err)
	require.NoError(t, datacompat.Extract(dir, files))
	return dir
}

// withLogbook runs Logbook on an Apache Kafka data directory, calls fn with an admin client, and stops the broker.
func withLogbook(t *testing.T, dir string, fn func(k *kadm.Client)) {
	t.Helper()
	serve(t, dir, func(_ string, k *kadm.Client) { fn(k) })
}

// withClient is like withLogbook, with a stream client. It returns the warnings of the takeover.
func withClient(t *testing.T, dir string, fn func(c *stream.Client)) string {
	t.Helper()
	return serve(t, dir, func(address string, _ *kadm.Client) {
		c, err := kafkaclient.Dial(kafkaclient.Options{Brokers: []string{address}})
		require.NoError(t, err)
		defer c.Close()
		fn(c.Client)
	})
}

func serve(t *testing.T, dir string, fn func(address string, k *kadm.Client), flags ...string) string {
	t.Helper()
	return serveWith(t, dir, server.DefaultSettings(), fn, flags...)
}

func serveWith(t *testing.T, dir string, s server.Settings, fn func(address string, k *kadm.Client), flags ...string) string {
	t.Helper()
	var warnings strings.Builder
	logger := slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	s.Data, s.BrokerID, s.MaintainEvery = dir+".logbook", d.Node, 50*time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	isFlagSet := func(flag string) bool { return slices.Contains(flags, flag) }
	require.NoError(t, takeover.Serve(ctx, d, s, isFlagSet, logger, func(ctx context.Context, s server.Settings) error {
		cfg, err := s.Config(slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		b, err := server.Open(cfg)
		require.NoError(t, err)
		s.Opened(b)
		peers, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		clients, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		b.ServeKafka(clients)
		served := make(chan error, 1)
		go func() { served <- b.Serve(ctx, peers) }()
		c, err := kgo.NewClient(kgo.SeedBrokers(clients.Addr().String()), kgo.MetadataMinAge(10*time.Millisecond))
		require.NoError(t, err)
		k := kadm.NewClient(c)
		require.Eventually(t, func() bool { // wait for partition leadership
			all, err := k.ListStartOffsets(t.Context())
			return err == nil && all.Error() == nil
		}, time.Minute, 10*time.Millisecond)
		fn(clients.Addr().String(), k)
		c.Close()
		stop()
		return <-served
	}))
	return warnings.String()
}

// committed returns a group's committed offset, or -1 if it has none.
func committed(t *testing.T, k *kadm.Client, group, topic string, partition int32) int64 {
	t.Helper()
	all, err := k.FetchOffsets(t.Context(), group)
	require.NoError(t, err)
	if o, ok := all.Lookup(topic, partition); ok {
		return o.At
	}
	return -1
}

func commit(t *testing.T, k *kadm.Client, group, topic string, partition int32, at int64) {
	t.Helper()
	var o kadm.Offsets
	o.Add(kadm.Offset{Topic: topic, Partition: partition, At: at, LeaderEpoch: -1, Metadata: "note"})
	require.NoError(t, k.CommitAllOffsets(t.Context(), group, o))
}

func write(t *testing.T, k *kadm.Client, topic string, n int) {
	t.Helper()
	brokers, err := k.ListBrokers(t.Context())
	require.NoError(t, err)
	c, err := kgo.NewClient(kgo.SeedBrokers(fmt.Sprintf("%s:%d", brokers[0].Host, brokers[0].Port)), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer c.Close()
	for i := range n {
		require.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: fmt.Append(nil, i)}).FirstErr())
	}
}

// When Logbook serves a Kafka data directory, it uses Kafka's last leader epoch plus one, however often it restarts.
// If each restart bumped the epoch, Kafka would later resume with an epoch lower than those in the log.
func TestLeaderEpochIsStableAcrossRestarts(t *testing.T) {
	dir := unpackGolden(t)
	for range 3 {
		withLogbook(t, dir, func(k *kadm.Client) { write(t, k, "files-lz4", 1) })
	}
	l, err := commitlog.OpenReadOnly(nil, filepath.Join(dir, "files-lz4-0"), 0)
	require.NoError(t, err)
	defer l.Close()
	in, err := l.NewReader(l.EndOffset() - 3)
	require.NoError(t, err)
	for range 3 {
		f, err := in.Next()
		require.NoError(t, err)
		assert.EqualValues(t, 6, f.LeaderEpoch) // Kafka's last epoch was 5
	}
}

// Logbook imports Kafka's state and writes its own changes back.
func TestStateIsImportedAndWrittenBack(t *testing.T) {
	dir := unpackGolden(t)
	readers, mine := "readers", "app:web@host-1/ü"
	withLogbook(t, dir, func(k *kadm.Client) {
		assert.EqualValues(t, []int64{47, 57}, []int64{
			committed(t, k, readers, "files-none", 0), committed(t, k, readers, "files-none", 1),
		}, "offsets are imported before clients connect")
		commit(t, k, readers, "files-none", 0, 20)
		commit(t, k, mine, "files-lz4", 1, 8)
		made, err := k.CreateTopic(t.Context(), 2, 1, map[string]*string{"retention.ms": new("86400000")}, "made-here")
		require.NoError(t, errors.Join(err, made.Err))
		gone, err := k.DeleteTopic(t.Context(), "files-zstd")
		require.NoError(t, errors.Join(err, gone.Err))
		_, err = k.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "max.message.bytes", Value: new("5000")}}, "files-lz4")
		require.NoError(t, err)
		var below kadm.Offsets
		below.AddOffset("files-gzip", 0, 10, -1)
		_, err = k.DeleteRecords(t.Context(), below)
		require.NoError(t, err)
	})

	d, err := kafkadir.Read(dir) // the state that Kafka would load
	require.NoError(t, err)
	groups, err := d.Committed()
	require.NoError(t, err)
	assert.Equal(t, map[node.Partition]int64{{Topic: "files-none", ID: 0}: 20, {Topic: "files-none", ID: 1}: 57}, groups[readers])
	assert.Equal(t, map[node.Partition]int64{{Topic: "files-lz4", ID: 1}: 8}, groups[mine])
	for _, x := range d.Topics {
		switch x.Name {
		case "files-zstd":
			t.Error("the deleted topic still exists")
		case "made-here":
			assert.Len(t, x.Partitions, 2)
			assert.Equal(t, "86400000", x.Settings["retention.ms"])
		case "files-lz4":
			assert.Equal(t, "5000", x.Settings["max.message.bytes"])
		case "files-gzip":
			assert.EqualValues(t, 10, x.Partitions[0].Start)
		}
	}

	withLogbook(t, dir, func(k *kadm.Client) {
		assert.EqualValues(t, 20, committed(t, k, readers, "files-none", 0))
		assert.EqualValues(t, 8, committed(t, k, mine, "files-lz4", 1))
		starts, err := k.ListStartOffsets(t.Context(), "files-gzip", "made-here")
		require.NoError(t, err)
		first, _ := starts.Lookup("files-gzip", 0)
		assert.EqualValues(t, 10, first.Offset, "the log start offset is preserved")
		assert.Len(t, starts["made-here"], 2)
		topics, err := k.ListTopics(t.Context())
		require.NoError(t, err)
		assert.False(t, topics.Has("files-zstd"))
	})
}

// Kafka's checkpoints of a deleted topic do not apply to a new topic with the same name, whose log is shorter.
func TestRecreatedTopic(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	checkpoints := []string{"recovery-point-offset-checkpoint", "replication-offset-checkpoint", "cleaner-offset-checkpoint"}
	for _, name := range checkpoints {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("0\n2\nfiles-lz4 0 20\nfiles-none 0 20\n"), 0o600))
	}
	withClient(t, dir, func(c *stream.Client) {
		require.NoError(t, c.DeleteTopic(t.Context(), "files-none"))
		h, err := c.CreateTopic(t.Context(), "files-none", 1, nil)
		require.NoError(t, err)
		_, err = h.AppendTo(t.Context(), 0, record.Record{Value: []byte("new")})
		require.NoError(t, err)
	})
	for _, name := range checkpoints {
		data, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		assert.Equal(t, "0\n1\nfiles-lz4 0 20\n", string(data), name)
	}
	withClient(t, dir, func(c *stream.Client) { assert.Equal(t, []string{"new"}, readValues(t, c, "files-none")) })
}

func TestKafkaKeepsTheRetentionOfLogbooksTopics(t *testing.T) {
	dir := unpackGolden(t)
	inKafka := func(name string) topic.Settings {
		d, err := kafkadir.Read(dir)
		require.NoError(t, err)
		return d.Topics[slices.IndexFunc(d.Topics, func(x kafkadir.Topic) bool { return x.Name == name })].Settings
	}
	forever := topic.Settings{"cleanup.policy": "delete", "retention.bytes": "-1", "retention.ms": "-1"}
	warnings := withClient(t, dir, func(c *stream.Client) {
		_, err := c.CreateTopic(t.Context(), "history", 1, nil)
		require.NoError(t, err)
		_, err = c.Create(t.Context(), stream.Topic{Name: "daily", Partitions: 1, Settings: topic.Settings{"retention.ms": "86400000"}})
		require.NoError(t, err)
	})
	assert.Equal(t, forever, inKafka("history"))
	assert.Equal(t, "86400000", inKafka("daily")["retention.ms"])
	assert.NotContains(t, inKafka("files-none"), "retention.ms", "Kafka's own topic returns to Kafka's default")
	assert.Regexp(t, `retention.* topics=.*files-none`, warnings)

	warnings = withClient(t, dir, func(c *stream.Client) {
		config, err := c.TopicConfig(t.Context(), "history")
		require.NoError(t, err)
		assert.Empty(t, config.Overrides, "under Logbook, the topic still follows the broker's defaults")
		require.NoError(t, c.AlterTopic(t.Context(), "daily", stream.TopicChange{Unset: []string{"retention.ms"}}))
	})
	assert.Equal(t, forever, inKafka("history"))
	assert.Equal(t, forever, inKafka("daily"))
	assert.NotContains(t, warnings, "history")

	withLogbook(t, dir, func(k *kadm.Client) {
		r, err := k.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "log.retention.ms", Value: new("9000000000000")}})
		require.NoError(t, err)
		require.NoError(t, r[0].Err)
	})
	for _, name := range []string{"history", "files-none"} {
		assert.Equal(t, "9000000000000", inKafka(name)["retention.ms"], "the retention that the operator chose applies to %s", name)
	}
}

func TestPowerFailureWithDeferredFsyncRewindsGroups(t *testing.T) {
	t.Parallel()
	for _, crashed := range []bool{false, true} {
		dir := unpackGolden(t)
		mark := filepath.Join(dir+".logbook", metadata.LogName, "mark")
		var running []byte
		withLogbook(t, dir, func(k *kadm.Client) {
			_, err := k.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "flush.ms", Value: new("10000")}}, "files-gzip")
			require.NoError(t, err)
			commit(t, k, "report", "files-gzip", 0, 48) // the log ends at 43, as if it had lost five records
			running, err = os.ReadFile(mark)
			require.NoError(t, err)
		})

		want := int64(48)
		if crashed {
			want = 43
			require.NoError(t, os.WriteFile(mark, running, 0o600))
		}
		withLogbook(t, dir, func(k *kadm.Client) {
			assert.Equal(t, want, committed(t, k, "report", "files-gzip", 0))
		})
	}
}
