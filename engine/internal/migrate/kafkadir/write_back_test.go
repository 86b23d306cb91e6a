package kafkadir_test

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// SaveTopics records created and deleted topics in Kafka's metadata log.
func TestSaveTopics(t *testing.T) {
	dir, data := unpack(t), filepath.Join(t.TempDir(), "data")
	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	before := d.MetadataTopics()
	assert.Contains(t, before, "files-zstd")
	files, lock, err := kafkadir.TakeOver(d, data, 7, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	store, image, err := metadata.OpenStore(filepath.Join(data, metadata.LogName), commitlog.Options{})
	require.NoError(t, err)
	require.NoError(t, store.Close())
	gone, id := image.Topic("files-zstd"), topic.ID{1, 2, 3}
	records := []metadata.Record{
		{Topic: &metadata.TopicRecord{
			Name: gone.Name, ID: gone.ID, Partitions: len(gone.Partitions), Replication: 1, Partitioner: gone.Partitioner,
			Version: gone.Version + 1, Deleted: true,
		}},
		{Topic: &metadata.TopicRecord{Name: "__debezium-heartbeat.x", ID: id, Partitions: 1, Replication: 1, Partitioner: "murmur2", Version: 1}},
		{Partition: &metadata.PartitionRecord{
			Topic: "__debezium-heartbeat.x", TopicID: id,
			Assignment: replica.Assignment{Version: 1, Leader: 7, Replicas: []replica.BrokerID{7}, ISR: []replica.BrokerID{7}},
		}},
	}
	image, err = image.Apply(records...)
	require.NoError(t, err)
	for range 2 { // the second call is a no-op
		require.NoError(t, files.WriteBack.SaveTopics(image, nil))
	}
	require.NoError(t, lock.Close())
	d, err = kafkadir.Read(dir)
	require.NoError(t, err)
	after := d.MetadataTopics()
	assert.Len(t, after, len(before))
	assert.Contains(t, after, "__debezium-heartbeat.x")
	assert.NotContains(t, after, "files-zstd")
	assert.Equal(t, []int32{1}, d.InSync("__debezium-heartbeat.x", 0), "Kafka's node ID, not Logbook's")
}

// Logbook refuses to take over the directory of one node of a larger Kafka cluster, because the other nodes would miss
// its metadata changes.
func TestMultiNodeDirectoryIsRejected(t *testing.T) {
	d, err := kafkadir.Read(unpack(t))
	require.NoError(t, err)
	d.Node = 2 // pretend to be broker 2, while the metadata log names broker 1 as the controller
	_, _, err = kafkadir.TakeOver(d, t.TempDir(), 2, slog.New(slog.DiscardHandler))
	require.ErrorIs(t, err, kafkadir.ErrNotAlone)
	assert.ErrorContains(t, err, "logbook copy")
}
