package takeover_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/engine/commitlog"
	"logbook/engine/foreign"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/migrate/takeover"
	"logbook/engine/kafkaclient"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// The resource types of Kafka's ConfigRecord.
const (
	brokerResource = 4
	groupResource  = 32
)

// configureKafka appends a ConfigRecord to Kafka's metadata log. An empty value deletes the setting.
func configureKafka(t *testing.T, dir string, kind byte, resource, name, value string) {
	text := func(s string) []byte { return append([]byte{byte(len(s) + 1)}, s...) }
	encoded := text(value)
	if value == "" {
		encoded = []byte{0}
	}
	encoded = slices.Concat([]byte{1, 4, 0, kind}, text(resource), text(name), encoded, []byte{0})

	path := filepath.Join(dir, kafkadir.MetadataTopic+"-0")
	l, err := commitlog.OpenReadOnly(nil, path, 0)
	require.NoError(t, err)
	end := l.EndOffset()
	require.NoError(t, l.Close())
	batch, err := record.V2.AppendFrames(nil, []record.Record{{Value: encoded}}, record.Encoding{
		BaseOffset: end, LeaderEpoch: 100, Timestamp: time.Now(),
	})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(path, fmt.Sprintf("%020d.log", end)), batch, 0o644))
}

func dialKafka(t *testing.T, address string) *stream.Client {
	c, err := kafkaclient.Dial(kafkaclient.Options{Brokers: []string{address}})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c.Client
}

// serveDefaults serves a directory with a server.properties file, and returns a topic's effective
// settings and the warnings.
func serveDefaults(t *testing.T, dir, properties string, flags ...string) (effective topic.Settings, warnings string) {
	s := server.DefaultSettings()
	file := filepath.Join(t.TempDir(), "server.properties")
	require.NoError(t, os.WriteFile(file, []byte(properties), 0o644))
	p, err := takeover.ReadProperties(file)
	require.NoError(t, err)
	require.NoError(t, p.Apply(&s, func(string) bool { return false }, slog.New(slog.DiscardHandler)))

	warnings = serveWith(t, dir, s, func(address string, _ *kadm.Client) {
		config, err := dialKafka(t, address).TopicConfig(t.Context(), "files-none")
		require.NoError(t, err)
		effective = config.Effective
	}, flags...)
	return effective, warnings
}

func TestTopicsInheritKafkasDefaults(t *testing.T) {
	t.Parallel()
	const properties = "log.retention.hours=1000000\nmessage.max.bytes=2000000\nlog.message.timestamp.type=LogAppendTime"
	dir := unpackGolden(t)
	configureKafka(t, dir, brokerResource, "", "message.max.bytes", "3000000")

	got, _ := serveDefaults(t, dir, properties)
	assert.Equal(t, "3600000000000", got["retention.ms"])
	assert.Equal(t, "LogAppendTime", got["message.timestamp.type"])
	assert.Equal(t, "3000000", got["max.message.bytes"], "a dynamic setting replaces that of the file")
	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	i := slices.IndexFunc(d.Topics, func(x kafkadir.Topic) bool { return x.Name == "files-none" })
	assert.NotContains(t, d.Topics[i].Settings, "retention.ms", "Kafka's own default must not become a topic setting")

	got, _ = serveDefaults(t, dir, properties, "retention-age")
	assert.Equal(t, "-1", got["retention.ms"])
	assert.Equal(t, "LogAppendTime", got["message.timestamp.type"])
}

func TestUpgradeDoesNotApplyKafkasRetention(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	serveDefaults(t, dir, "")
	require.NoError(t, os.Remove(filepath.Join(dir+".logbook", "kafka-settings.json"))) // 1.6 has none

	for range 2 {
		got, warnings := serveDefaults(t, dir, "log.retention.ms=1")
		assert.Equal(t, "-1", got["retention.ms"])
		assert.Contains(t, warnings, `"not taken"="retention.ms=1"`)
	}
}

// The text is what release 1.7 stores, and must keep its meaning.
func TestStoredSettingsState(t *testing.T) {
	t.Parallel()
	const start = "share.auto.offset.reset"
	const stored = `{"groups":{"same":{"share.auto.offset.reset":"earliest"},` +
		`"changed":{"share.auto.offset.reset":"latest"}},"ignore_topic_defaults":true}`
	dir := unpackGolden(t)
	serveDefaults(t, dir, "")
	require.NoError(t, os.WriteFile(filepath.Join(dir+".logbook", "kafka-settings.json"), []byte(stored), 0o644))
	configureKafka(t, dir, groupResource, "same", start, "earliest")
	configureKafka(t, dir, groupResource, "changed", start, "earliest")

	withClient(t, dir, func(c *stream.Client) {
		all, err := c.Transport().GroupSettings(t.Context())
		require.NoError(t, err)
		assert.Empty(t, all["same"], "Logbook has removed this setting since it read it")
		assert.Equal(t, topic.Settings{start: "earliest"}, all["changed"])
	})
	got, _ := serveDefaults(t, dir, "log.retention.ms=1")
	assert.Equal(t, "-1", got["retention.ms"])
}

func TestGroupSettingsSurviveEverySwitch(t *testing.T) {
	t.Parallel()
	const isolation, start = "share.isolation.level", "share.auto.offset.reset"
	dir := unpackGolden(t)
	takeOver := func(want, change topic.Settings) (warnings string) {
		return withClient(t, dir, func(c *stream.Client) {
			all, err := c.Transport().GroupSettings(t.Context())
			require.NoError(t, err)
			assert.Equal(t, want, all["workers"])
			if change != nil {
				require.NoError(t, c.Transport().SetGroupSettings(t.Context(), "workers", change))
			}
		})
	}

	configureKafka(t, dir, groupResource, "workers", isolation, "read_committed")
	configureKafka(t, dir, groupResource, "workers", start, "latest")
	configureKafka(t, dir, groupResource, "workers", "errors.deadletterqueue.topic.name", "dead")
	warnings := takeOver(topic.Settings{isolation: "read_committed", start: "latest"}, topic.Settings{start: "earliest"})
	assert.Contains(t, warnings, "errors.deadletterqueue.topic.name=dead")

	foreignDir, err := foreign.Open(foreign.Kafka, dir, foreign.Options{})
	require.NoError(t, err)
	inKafka, err := foreignDir.GroupSettings(t.Context())
	require.NoError(t, errors.Join(err, foreignDir.Close()))
	assert.Equal(t, topic.Settings{
		isolation: "read_committed", start: "earliest", "errors.deadletterqueue.topic.name": "dead",
	}, inKafka["workers"])

	configureKafka(t, dir, groupResource, "workers", isolation, "")
	takeOver(topic.Settings{start: "earliest"}, nil)

	// Release 1.6 wrote no setting back, so Kafka's may be the older one.
	configureKafka(t, dir, groupResource, "workers", start, "latest")
	require.NoError(t, os.Remove(filepath.Join(dir+".logbook", "kafka-settings.json")))
	takeOver(topic.Settings{start: "earliest"}, nil)
}
