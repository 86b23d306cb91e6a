package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// With 2 KB segments, size-based retention deletes old segments until about 5 KB remain.
func TestTopicRetention(t *testing.T) {
	b := start(t, 1, nil)
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Settings: topic.Settings{"segment.bytes": "2048", "retention.bytes": "5120"}}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
	require.NoError(t, err)
	for i := range 100 {
		_, err := b.produce(1, flights, fmt.Sprintf("%0100d", i))
		require.NoError(t, err)
	}
	look := func() (start, end int64) {
		f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 99, MaxBytes: 1}}})[0]
		require.NoError(t, f.Err)
		return f.Look.LogStartOffset, f.Look.LogEndOffset
	}
	b.advance(time.Minute)
	start, end := look()
	assert.Equal(t, int64(100), end)
	assert.InDelta(t, 100-5120/170-5, start, 8, "about 5 KB are left, of 170 bytes a batch")

	// Time-based retention also rolls and deletes the active segment.
	require.NoError(t, b.changeTopic(controller.TopicChange{
		Name: "flights", Settings: map[string]*string{"retention.ms": value("60000"), "retention.bytes": nil},
	}))
	b.advance(5 * time.Minute)
	start, end = logBounds(b)
	assert.Equal(t, end, start)
}

func logBounds(b *brokers) (start, end int64) {
	f := b.fetch(1, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, Offset: 100, MaxBytes: 1}}})[0]
	return f.Look.LogStartOffset, f.Look.LogEndOffset
}

// A compacted topic keeps the last record of each key, on every replica.
func TestCompactedTopic(t *testing.T) {
	b := start(t, 3, nil)
	spec := controller.TopicSpec{Name: "flights", Partitions: 1, Settings: topic.Settings{"cleanup.policy": "compact", "segment.bytes": "1024"}}
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) { b.all[1].CreateTopic(spec, done) })
	require.NoError(t, err)
	for i := range 100 {
		b.runUntil("the write is stored", func() bool {
			q := service.Produce{Topic: "flights", Batch: b.keyedBatch(fmt.Sprint("k", i%5), fmt.Sprint(i))}
			_, err := await(b, "a produce", func(done func(service.Produced, error)) { b.all[b.leader(1, flights)].Produce(q, done) })
			return err == nil
		})
	}
	b.advance(2 * time.Minute)
	got := b.read(flights)
	assert.Less(t, len(got), 40)
	for _, want := range []string{"95", "96", "97", "98", "99"} {
		assert.Contains(t, got, want)
	}
	for id := range b.all {
		n := 0
		for _, err := range b.all[id].Own(flights) {
			require.NoError(t, err)
			n++
		}
		assert.Less(t, n, 40, "broker %d", id)
	}
}
