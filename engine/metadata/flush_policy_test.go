package metadata_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// flush.messages and flush.ms relax the default of fsyncing every write, so they apply only once a user sets or
// changes them. A value inherited through an upgrade or a migration stays inactive, even if the same value is written
// again.
func TestFlushSettingsAreOptIn(t *testing.T) {
	none := commitlog.Unsynced{}
	for name, c := range map[string]struct {
		before topic.Settings
		acting []string
		after  topic.Settings
		want   commitlog.Unsynced
	}{
		"nothing is set": {},
		"records":        {after: topic.Settings{"flush.messages": "10"}, want: commitlog.Unsynced{Records: 10, Age: commitlog.NoLimit}},
		"time":           {after: topic.Settings{"flush.ms": "1000"}, want: commitlog.Unsynced{Records: commitlog.NoLimit, Age: time.Second}},
		"both":           {after: topic.Settings{"flush.messages": "10", "flush.ms": "1000"}, want: commitlog.Unsynced{Records: 10, Age: time.Second}},
		"never": {
			after: topic.Settings{"flush.messages": "9223372036854775807"},
			want:  commitlog.Unsynced{Records: commitlog.NoLimit, Age: commitlog.NoLimit},
		},
		"each record":  {after: topic.Settings{"flush.messages": "1", "flush.ms": "1000"}},
		"at once":      {after: topic.Settings{"flush.ms": "0"}},
		"legacy value": {before: topic.Settings{"flush.messages": "10"}, after: topic.Settings{"flush.messages": "10", "retention.ms": "5"}},
		"another value": {
			before: topic.Settings{"flush.messages": "10"}, after: topic.Settings{"flush.messages": "20"},
			want: commitlog.Unsynced{Records: 20, Age: commitlog.NoLimit},
		},
		"new and legacy": {
			before: topic.Settings{"flush.messages": "10"}, after: topic.Settings{"flush.messages": "10", "flush.ms": "1000"},
			want: commitlog.Unsynced{Records: commitlog.NoLimit, Age: time.Second},
		},
		"unrelated change": {
			before: topic.Settings{"flush.messages": "10"}, acting: []string{"flush.messages"},
			after: topic.Settings{"flush.messages": "10", "retention.ms": "5"},
			want:  commitlog.Unsynced{Records: 10, Age: commitlog.NoLimit},
		},
		"removed": {before: topic.Settings{"flush.messages": "10"}, acting: []string{"flush.messages"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := metadata.TopicRecord{
				Name: "t", Partitions: 1, Replication: 1, Partitioner: "murmur2", Settings: c.after,
				ActiveFlushSettings: metadata.ActiveFlushSettings(c.before, c.after, c.acting),
			}
			stored, err := json.Marshal(metadata.Record{Topic: &r})
			require.NoError(t, err)
			var again metadata.Record
			require.NoError(t, json.Unmarshal(stored, &again))
			image, err := new(metadata.Image).Apply(metadata.Record{Broker: &metadata.BrokerRecord{ID: 1}}, again,
				metadata.Record{Partition: &metadata.PartitionRecord{
					Topic:      "t",
					Assignment: replica.Assignment{Replicas: []replica.BrokerID{1}, ISR: []replica.BrokerID{1}, Leader: 1, Version: 1},
				}})
			require.NoError(t, err)
			assert.Equal(t, c.want, image.Topic("t").Unsynced())
			assert.Equal(t, c.want, mustApply(t, image.Records()).Topic("t").Unsynced(), "a snapshot keeps it")
			if c.want == none {
				return
			}
			// An older broker does not know the Acting field (the active flush settings) and drops it when rewriting the
			// record. The topic must then fall back to fsyncing every write.
			r.ActiveFlushSettings = nil
			assert.Equal(t, none,
				mustApply(t, append([]metadata.Record{{Broker: &metadata.BrokerRecord{ID: 1}}, {Topic: &r}}, image.Records()[2:]...)).Topic("t").Unsynced())
		})
	}
}

func mustApply(t *testing.T, records []metadata.Record) *metadata.Image {
	image, err := new(metadata.Image).Apply(records...)
	require.NoError(t, err)
	return image
}
