package takeover_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/migrate/takeover"
	"logbook/engine/internal/testkit/datacompat"
	"logbook/engine/server"
	"logbook/engine/topic"
)

const century = "3153600000000" // in ms, as retention.ms

// tryStart returns the error of a start with Kafka's default retention.ms. age is the value of
// --retention-age, or negative without that flag.
func tryStart(t *testing.T, dir, ms string, age time.Duration) error {
	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	s := server.DefaultSettings()
	s.Data, s.BrokerID, s.Retention.Age = dir+".logbook", d.Node, max(age, 0)
	s.TopicDefaults = topic.Settings{"retention.ms": ms}

	isFlagSet := func(flag string) bool { return flag == "retention-age" && age >= 0 }
	stopAtOnce := func(context.Context, server.Settings) error { return nil }
	return takeover.Serve(t.Context(), d, s, isFlagSet, slog.New(slog.DiscardHandler), stopAtOnce)
}

func TestShorterRetentionNeedsAFlag(t *testing.T) {
	t.Parallel()
	const noFlag, week = -1, "604800000"
	dir := unpackGolden(t)
	require.NoError(t, tryStart(t, dir, week, noFlag), "the records have aged since Kafka stopped")
	require.NoError(t, tryStart(t, dir, week, noFlag), "nor does a start without a retention pass count")

	require.NoError(t, tryStart(t, dir, week, 0))
	for range 2 {
		err := tryStart(t, dir, week, noFlag)
		require.ErrorContains(t, err, "retention.ms=604800000 would delete records of files-")
		require.ErrorContains(t, err, "`--retention-age 0`")
		require.ErrorContains(t, err, "`--retention-age 168h`")
	}
	require.NoError(t, tryStart(t, dir, week, 168*time.Hour))
	require.NoError(t, tryStart(t, dir, week, noFlag), "the flag was needed once")

	require.NoError(t, tryStart(t, dir, century, noFlag))
	require.Error(t, tryStart(t, dir, week, noFlag), "the file has changed")
}

func TestRecordsThatKafkaKeptBlockATakeover(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	require.NoError(t, tryStart(t, dir, "604800000", -1))

	// Kafka runs again, weeks after the records were written, and keeps them.
	configureKafka(t, dir, groupResource, "workers", "share.auto.offset.reset", "earliest")
	marker := filepath.Join(dir, ".kafka_cleanshutdown")
	require.NoError(t, os.WriteFile(marker, nil, 0o600))
	require.ErrorContains(t, tryStart(t, dir, "604800000", -1), "Nothing was deleted")
	assert.FileExists(t, marker)
}

func TestRetentionIsReadAsKafkaDoes(t *testing.T) {
	t.Parallel()
	const topicResource = 2
	for _, c := range []struct {
		kind                      byte
		resource, name, value, ms string
	}{
		{brokerResource, "", "log.retention.hours", "24", century},
		{brokerResource, "", "log.retention.minutes", "1", century},
		{brokerResource, "", "log.retention.ms", "-1", "-1"},
		{topicResource, "files-none", "retention.bytes", "-2", century},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := unpackGolden(t)
			configureKafka(t, dir, c.kind, c.resource, c.name, c.value)
			got, _ := serveDefaults(t, dir, "log.retention.bytes=2000000\nlog.retention.ms="+century)
			assert.Equal(t, c.ms, got["retention.ms"])
			assert.Equal(t, c.kind == topicResource, got["retention.bytes"] == "-1")
		})
	}
}

func TestBrokerReportsKafkasDefaults(t *testing.T) {
	t.Parallel()
	s := server.DefaultSettings()
	s.TopicDefaults = topic.Settings{"retention.ms": century, "retention.bytes": "2000000", "compression.type": "gzip"}
	serveWith(t, unpackGolden(t), s, func(_ string, k *kadm.Client) {
		brokers, err := k.ListBrokers(t.Context())
		require.NoError(t, err)
		all, err := k.DescribeBrokerConfigs(t.Context(), brokers[0].NodeID)
		require.NoError(t, err)

		got := map[string]string{}
		for _, c := range all[0].Configs {
			got[c.Key] = c.MaybeValue()
		}
		assert.Subset(t, got, map[string]string{
			"log.retention.ms": century, "log.retention.hours": "876000", "log.retention.bytes": "2000000",
			"compression.type": "gzip",
		})
	})
}

// Release 1.7 served this directory with log.retention.hours=168 and --retention-age 0.
func TestDirectoryOfRelease17KeepsItsRetention(t *testing.T) {
	t.Parallel()
	files, err := datacompat.ReadArchive("../../../../testdata/stored/RELEASE-1.7.tgz")
	require.NoError(t, err)
	root := t.TempDir()
	require.NoError(t, datacompat.Extract(root, files))
	dir := filepath.Join(root, "kafka")

	require.ErrorContains(t, tryStart(t, dir, "604800000", -1), "--retention-age 0")
	serve(t, dir, func(address string, _ *kadm.Client) {
		files, err := dialKafka(t, address).Topic(t.Context(), "files-gzip")
		require.NoError(t, err)
		records := 0
		for _, err := range files.Records(t.Context(), 0, 0) {
			require.NoError(t, err)
			records++
		}
		assert.Equal(t, 43, records)
	}, "retention-age")
}
