package service_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
)

// These brokers exchange no Introduce, like one that has been down since the other started.
func TestCRC32TopicNeedsNoIntroductions(t *testing.T) {
	b := start(t, 2, nil)
	b.createTopic("flights", 1, 1)

	spec := controller.TopicSpec{Name: "keyed", Partitions: 1, Replication: 1, Partitioner: "crc32"}
	created, err := await(b, "the topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(spec, done)
	})
	require.NoError(t, err)
	assert.Equal(t, "crc32", created.Partitioner)
}
