package kafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

func TestMaxTimestampInAnOpenTransaction(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	k := client(t, c, kgo.TransactionalID("p"))
	list := func(isolation int8) []int64 {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp = -3
		q := kmsg.NewPtrListOffsetsRequest()
		q.IsolationLevel = isolation
		q.Topics = []kmsg.ListOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
		}

		r, err := q.RequestWith(t.Context(), k)
		require.NoError(t, err)
		got := r.Topics[0].Partitions[0]
		require.Zero(t, got.ErrorCode)
		return []int64{got.Offset, got.Timestamp}
	}

	c.Produce("t", "committed")
	assert.Zero(t, list(1)[0])

	at := time.Now().Add(time.Minute)
	require.NoError(t, k.BeginTransaction())
	require.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: at}).FirstErr())
	assert.Equal(t, []int64{1, at.UnixMilli()}, list(0))
	assert.Equal(t, []int64{-1, -1}, list(1))
}
