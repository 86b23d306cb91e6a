package metadata_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

func TestDeletedTopicsAreBounded(t *testing.T) {
	opt := commitlog.Options{FS: vfs.NewMem(), SegmentBytes: 16 << 10}
	store, image, err := metadata.OpenStore("metadata", opt)
	require.NoError(t, err)
	apply := func(records ...metadata.Record) {
		image, err = image.Apply(records...)
		require.NoError(t, err)
		require.NoError(t, store.Append(records))
	}
	create := func(name string) {
		one := []replica.BrokerID{1}
		apply(metadata.Record{Topic: &metadata.TopicRecord{Name: name, ID: topic.ID{1}, Partitions: 1, Replication: 1, Partitioner: "murmur2"}},
			metadata.Record{Partition: &metadata.PartitionRecord{Topic: name, Assignment: replica.Assignment{Version: 1, Leader: 1, Replicas: one, ISR: one}}})
	}
	remove := func(name string, epoch int32) {
		r := image.Topic(name).Record()
		r.Deleted, r.Version, r.Epoch = true, r.Version+1, epoch
		apply(image.RecordsFor(r)...)
		require.NotNil(t, image.Deleted(name), "the newest tombstone is kept")
	}
	apply(metadata.Record{Broker: &metadata.BrokerRecord{ID: 1}})
	create("kept")
	create("first")
	lagging := image
	remove("first", 41)
	const churn = 2000
	for i := range churn {
		create(fmt.Sprint("t", i))
		remove(fmt.Sprint("t", i), 0)
	}
	assert.LessOrEqual(t, len(image.AllDeleted()), 512)
	assert.Nil(t, image.Deleted("first"))
	assert.EqualValues(t, 41, image.Predecessor("first").Epoch, "a new topic of that name starts above the old leader epochs")

	caughtUp, err := lagging.Apply(lagging.Diff(image)...)
	require.NoError(t, err)
	assert.Equal(t, image.Records(), caughtUp.Records(), "a broker that missed the tombstone deletes the topic too")

	require.NoError(t, store.Close())
	store, reopened, err := metadata.OpenStore("metadata", opt)
	require.NoError(t, err)
	assert.Equal(t, image.Records(), reopened.Records())
	require.NoError(t, store.Close())
	log, err := commitlog.Open("metadata", opt)
	require.NoError(t, err)
	assert.Less(t, log.EndOffset()-log.StartOffset(), int64(2*churn), "without rewriting, each topic leaves three records")
	require.NoError(t, log.Close())
}
