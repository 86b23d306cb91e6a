package service_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// A topic's size, key and timestamp checks apply to ordinary produce requests, but not to records mirrored from
// another cluster.
func TestTopicLimitsApplyToProduce(t *testing.T) {
	for name, c := range map[string]struct {
		settings topic.Settings
		record   record.Record
		want     failure.Code // empty if the record is accepted
	}{
		"a size that fits":         {topic.Settings{"max.message.bytes": "100"}, record.Record{Value: []byte("small")}, ""},
		"too large":                {topic.Settings{"max.message.bytes": "100"}, record.Record{Value: []byte(strings.Repeat("y", 500))}, failure.TooLarge},
		"compacted, with a key":    {topic.Settings{"cleanup.policy": "compact"}, record.Record{Key: []byte("k"), Value: []byte("v")}, ""},
		"compacted, without a key": {topic.Settings{"cleanup.policy": "compact"}, record.Record{Value: []byte("v")}, failure.BadRequest},
		"a time that is too late": {
			topic.Settings{"message.timestamp.after.max.ms": "1000"}, record.Record{Timestamp: time.Unix(1_000_001_000, 0)}, failure.BadRequest,
		},
		"a time that is too early": {
			topic.Settings{"message.timestamp.before.max.ms": "1000"}, record.Record{Timestamp: time.Unix(900_000_000, 0)}, failure.BadRequest,
		},
		"no timestamp": {
			topic.Settings{"message.timestamp.before.max.ms": "1000"}, record.Record{Timestamp: time.UnixMilli(-1)}, "",
		},
		"no timestamp limit": {nil, record.Record{Timestamp: time.Unix(5_000_000_000, 0)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, 1, nil)
			_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
				b.all[1].CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Settings: c.settings}, done)
			})
			require.NoError(t, err)
			write := func(copied bool) error {
				_, err := await(b, "a response", func(done func(service.Produced, error)) {
					batch, err := b.all[1].NewBatch([]record.Record{c.record})
					require.NoError(t, err)
					b.all[1].Produce(service.Produce{Topic: "flights", Batch: batch, Copied: copied}, done)
				})
				return err
			}
			err = write(false)
			if c.want == "" {
				assert.NoError(t, err)
			} else {
				require.Error(t, err)
				assert.Equal(t, c.want, b.all[1].AsError(err).Code, "%v", err)
			}
			assert.NoError(t, write(true), "copies bypass the limits")
		})
	}
}

func TestLogAppendTime(t *testing.T) {
	b := start(t, 1, nil)
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Settings: topic.Settings{"message.timestamp.type": "LogAppendTime"}}, done)
	})
	require.NoError(t, err)
	for copied, want := range map[bool]time.Time{false: b.now, true: time.Unix(5, 0)} {
		batch, err := b.all[1].NewBatch([]record.Record{{Value: []byte("x"), Timestamp: time.Unix(5, 0)}})
		require.NoError(t, err)
		at, err := await(b, "a response", func(done func(service.Produced, error)) {
			b.all[1].Produce(service.Produce{Topic: "flights", Batch: batch, Copied: copied}, done)
		})
		require.NoError(t, err)
		assert.WithinDuration(t, want, at.Timestamp, time.Second, "copied: %v", copied)
	}
}

// Concurrent requests can reach the log in another order than they read the clock.
func TestLogAppendTimeFollowsOffsetOrder(t *testing.T) {
	for name, c := range map[string]struct {
		settings topic.Settings
		want     []int64
	}{
		"LogAppendTime": {topic.Settings{"message.timestamp.type": "LogAppendTime"}, []int64{20, 20, 40, 40, 50}},
		"recompressed": {
			topic.Settings{"message.timestamp.type": "LogAppendTime", "compression.type": "gzip"}, []int64{20, 20, 40, 40, 50},
		},
		"CreateTime": {nil, []int64{20, 10, 40, 30, 50}},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, 1, nil)
			_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
				b.all[1].CreateTopic(controller.TopicSpec{Name: "flights", Partitions: 1, Settings: c.settings}, done)
			})
			require.NoError(t, err)

			began := b.now
			var acknowledged, stored []int64
			for _, ms := range []int{20, 10, 40, 30, 50} {
				b.now = began.Add(time.Duration(ms) * time.Millisecond)
				at, err := b.produce(1, flights, "x")
				require.NoError(t, err)
				acknowledged = append(acknowledged, at.Timestamp.Sub(began).Milliseconds())
			}
			assert.Equal(t, c.want, acknowledged)

			q := service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20}}}
			for r, err := range b.fetch(1, q)[0].Records(0) {
				require.NoError(t, err)
				stored = append(stored, r.Timestamp.Sub(began).Milliseconds())
			}
			assert.Equal(t, c.want, stored)
		})
	}
}

// max.message.bytes limits the size of produced records, but not of records mirrored from another log.
func TestLargeRecords(t *testing.T) {
	b := start(t, 1, nil)
	_, err := await(b, "a topic", func(done func(*metadata.Topic, error)) {
		b.all[1].CreateTopic(controller.TopicSpec{Name: "films", Partitions: 1, Settings: topic.Settings{"max.message.bytes": "5000000"}}, done)
	})
	require.NoError(t, err)
	for _, c := range []struct {
		name string
		size int
		copy bool
		ok   bool
	}{{"films", 2_000_000, false, true}, {"films", 5_000_001, false, false}, {"films", 6_000_000, true, true}, {"flights", 2_000_000, false, false}} {
		_, err := b.all[1].Encode(service.Produce{Topic: c.name, Copied: c.copy}, []record.Record{{Value: make([]byte, c.size)}})
		assert.Equal(t, c.ok, err == nil, "%d bytes to %s: %v", c.size, c.name, err)
	}
}
