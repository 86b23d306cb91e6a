package metadata_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Settings unknown to older brokers are stored in a field that those brokers ignore.
func TestNewerSettingsUseSeparateField(t *testing.T) {
	for _, settings := range []topic.Settings{
		nil, {"retention.ms": "5"}, {"flush.messages": "5"}, {"retention.ms": "5", "preallocate": "true", "cleanup.policy": "compact"}, {"cleanup.policy": ""},
	} {
		r := metadata.Record{Topic: &metadata.TopicRecord{Name: "t", Partitions: 1, Replication: 1, Partitioner: "murmur2", Settings: settings, Version: 2}}
		data, err := json.Marshal(r)
		require.NoError(t, err)
		var earlier struct {
			Topic struct {
				Name     string            `json:"name"`
				Settings map[string]string `json:"settings"`
			} `json:"topic"`
		}
		require.NoError(t, json.Unmarshal(data, &earlier))
		assert.Equal(t, "t", earlier.Topic.Name)
		for name, v := range earlier.Topic.Settings {
			assert.Contains(t, []string{"retention.ms", "cleanup.policy"}, name)
			assert.NotEmpty(t, v)
		}
		var back metadata.Record
		require.NoError(t, json.Unmarshal(data, &back))
		assert.Equal(t, r, back)
	}
}

func TestTopicSettingsOfALaterRelease(t *testing.T) {
	var stored metadata.TopicRecord
	require.NoError(t, json.Unmarshal([]byte(`{"name":"t","partitions":1,"replication":1,"partitioner":"murmur2",
		"later_settings":{"flush.bytes":"9","compression.type":"brotli","preallocate":"true"},
		"acting_settings":["flush.bytes"]}`), &stored))
	one := []replica.BrokerID{1}
	assignment := replica.Assignment{Leader: 1, Replicas: one, ISR: one, Version: 1, LeaderEpoch: 1}
	image, err := new(metadata.Image).Apply(
		metadata.Record{Broker: &metadata.BrokerRecord{ID: 1}},
		metadata.Record{Topic: &stored},
		metadata.Record{Partition: &metadata.PartitionRecord{Topic: "t", Assignment: assignment}},
	)
	require.NoError(t, err)
	assert.Equal(t, topic.Settings{"preallocate": "true"}, image.Topic("t").Settings)
	assert.False(t, image.Topic("t").EverDeferredFsync())

	for _, step := range []struct {
		name  string
		value *string
		later string
	}{
		{"preallocate", nil, `{"compression.type":"brotli","flush.bytes":"9"}`},
		{"compression.type", new("gzip"), `{"flush.bytes":"9"}`},
		{"compression.type", nil, `{"flush.bytes":"9"}`},
	} {
		change := controller.TopicChange{Name: "t", Settings: map[string]*string{step.name: step.value}}
		changed, err := change.Record(image)
		require.NoError(t, err)
		image, err = image.Apply(metadata.Record{Topic: changed})
		require.NoError(t, err)

		snapshot, err := json.Marshal(image.Records())
		require.NoError(t, err)
		assert.Contains(t, string(snapshot), `"later_settings":`+step.later)
	}

	change := controller.TopicChange{Name: "t", Settings: map[string]*string{"flush.bytes": new("9")}}
	_, err = change.Record(image)
	assert.ErrorContains(t, err, `unknown setting "flush.bytes"`)
}

func TestBrokerAndGroupSettingsOfALaterRelease(t *testing.T) {
	later := topic.Settings{"future.ms": "5"}
	image, err := new(metadata.Image).Apply(
		metadata.Record{BrokerSettings: &metadata.BrokerSettingsRecord{Settings: later}},
		metadata.Record{GroupSettings: &metadata.GroupSettingsRecord{Group: "g", Settings: later}},
	)
	require.NoError(t, err)
	set := func(name string) map[string]*string { return map[string]*string{name: new("50000")} }

	broker, err := controller.BrokerSettingsChange{Settings: set("log.retention.ms")}.Record(image)
	require.NoError(t, err)
	assert.Equal(t, "5", broker.Settings["future.ms"])
	_, err = controller.BrokerSettingsChange{Settings: set("future.ms")}.Record(image)
	assert.ErrorContains(t, err, "unknown setting")

	group, err := controller.GroupSettingsChange{Group: "g", Settings: set("consumer.session.timeout.ms")}.Record(image)
	require.NoError(t, err)
	assert.Equal(t, "5", group.Settings["future.ms"])
	_, err = controller.GroupSettingsChange{Group: "g", Settings: set("future.ms")}.Record(image)
	assert.ErrorContains(t, err, "unknown setting")
}
