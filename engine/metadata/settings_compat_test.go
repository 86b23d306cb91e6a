package metadata_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/metadata"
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
