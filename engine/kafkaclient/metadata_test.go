package kafkaclient_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestKeysFollowTheTopicsPartitioner(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := kafkatest.Start(t, kafkatest.Options{})
	native, err := client.Dial(client.Options{Brokers: []string{c.Server(1).Address()}})
	require.NoError(t, err)
	defer native.Close()
	kafka := dial(t, c.Addrs()...)

	for _, name := range []string{"murmur2", "crc32"} {
		own, err := native.Create(ctx, stream.Topic{Name: name, Partitions: 8, Partitioner: name})
		require.NoError(t, err)
		h, err := kafka.Topic(ctx, name)
		require.NoError(t, err)

		for i := range 20 {
			key := fmt.Append(nil, "k", i)
			want, err := own.Append(ctx, record.Record{Key: key, Value: key})
			require.NoError(t, err)
			got, err := h.Append(ctx, record.Record{Key: key})
			require.NoError(t, err)
			assert.Equal(t, want.Partition, got.Partition, "%s of %s", name, key)
		}
	}
}
