package server_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// Records and bytes are counted for clients of both Logbook's protocol and Kafka's.
func TestCountersOfBothProtocols(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	ours, err := client.Dial(client.Options{Brokers: []string{cluster.Server(1).Address()}})
	require.NoError(t, err)
	defer ours.Close()
	kafkas, err := kafkaclient.Dial(kafkaclient.Options{Brokers: cluster.Addrs()})
	require.NoError(t, err)
	defer kafkas.Close()
	for name, c := range map[string]*stream.Client{"ours": ours.Client, "kafkas": kafkas.Client} {
		h, err := c.CreateTopic(t.Context(), name, 1, nil)
		require.NoError(t, err)
		// The test needs an exact batch count. franz-go may split an append into several batches, so give it one record per
		// append. Logbook's own client gets two.
		perAppend := map[string]int{"ours": 2, "kafkas": 1}[name]
		for batch := range slices.Chunk(slices.Repeat([]record.Record{{Value: make([]byte, 1000)}}, 6), perAppend) {
			_, err := h.AppendTo(t.Context(), 0, batch...)
			require.NoError(t, err)
		}
		read := 0
		for _, err := range h.Records(t.Context(), 0, 0) {
			require.NoError(t, err)
			read++
			if read == 6 {
				break
			}
		}
		n := cluster.Server(1).Counters()
		assert.Equal(t, int64(6), n.RecordsIn[name], name)
		assert.Equal(t, int64(6), n.RecordsOut[name], name)
		assert.Positive(t, n.BytesIn[name], name)
		assert.Greater(t, n.BytesOut[name], int64(100), name)
	}
	n := cluster.Server(1).Counters()
	writes := int64(0)
	for _, in := range n.Produce {
		writes += in
	}
	assert.Equal(t, int64(3+6), writes)
	assert.Greater(t, n.ProduceSum, time.Duration(0))
}

func TestCountersForgetDeletedTopics(t *testing.T) {
	broker, ctx := kafkatest.Start(t, kafkatest.Options{}).Server(1), t.Context()
	c, err := client.New(client.Options{Brokers: []string{broker.Address()}})
	require.NoError(t, err)
	defer c.Close()
	for _, name := range []string{"kept", "deleted"} {
		_, err = c.CreateTopic(ctx, wire.CreateTopic{Name: name, Partitions: 1})
		require.NoError(t, err)
		_, err = c.Produce(ctx, name, 0, "", value("x"))
		require.NoError(t, err)
		_, err = c.Fetch(ctx, name, 0, 0, 0, 0)
		require.NoError(t, err)
	}
	require.NoError(t, c.DeleteTopic(ctx, "deleted"))
	n := broker.Counters()
	for _, byTopic := range []map[string]int64{n.RecordsIn, n.RecordsOut, n.BytesIn, n.BytesOut} {
		assert.Len(t, byTopic, 1)
		assert.Positive(t, byTopic["kept"])
	}
}
