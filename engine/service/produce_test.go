package service_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
)

func TestProduceAndFetch(t *testing.T) {
	b := start(t, 3, nil)
	b.createTopic("flights", 1, 3)
	leader := b.leader(1, flights)
	at, err := b.produce(leader, flights, "a", "b")
	require.NoError(t, err)
	assert.Equal(t, service.Produced{BaseOffset: 0, Timestamp: b.now}, at)
	_, err = b.produce(leader, flights, "c")
	require.NoError(t, err)

	f := b.fetch(leader, service.Fetch{Partitions: []service.FetchPartition{{Partition: flights, MaxBytes: 1 << 20}}})[0]
	assert.Equal(t, []string{"a", "b", "c"}, values(t, f))
	assert.EqualValues(t, 3, f.Next)
	assert.Equal(t, []int64{0, 3, 0}, []int64{f.PartitionState.LogStartOffset, f.PartitionState.HighWatermark, int64(f.PartitionState.LeaderEpoch)})
}

// Batches are appended in the order of the Produce calls, even if the caller does not wait for each result.
func TestRequestsOfOneCallerKeepTheirOrder(t *testing.T) {
	b := start(t, 3, nil)
	b.createTopic("flights", 1, 3)
	leader := b.leader(1, flights)
	var answered []int64
	for i := range 20 {
		q := service.Produce{Topic: "flights", Batch: b.batch(fmt.Sprint(i))}
		b.all[leader].Produce(q, func(at service.Produced, err error) {
			require.NoError(t, err)
			answered = append(answered, at.BaseOffset)
		})
	}
	assert.Empty(t, answered, "the work must be deferred to Config.Go")
	b.runUntil("all are answered", func() bool { return len(answered) == 20 })
	for i, offset := range answered {
		require.EqualValues(t, i, offset)
	}
}
