package kafkaclient_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// A broker that fails before its first response on a connection does not fail an append.
func TestAppendWhenNewConnectionsClose(t *testing.T) {
	for _, request := range []string{"ApiVersions", "Metadata", "InitProducerID", "Produce"} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"flights": 1}})
			k, err := kafkaclient.Dial(kafkaclient.Options{Brokers: c.Addrs()})
			require.NoError(t, err)
			t.Cleanup(func() { k.Close() })
			h, err := k.Topic(t.Context(), "flights")
			require.NoError(t, err)

			c.DropResponses(kafkatest.Requests{Type: request})
			_, err = h.AppendTo(t.Context(), 0, record.Record{Value: []byte("DTW")})
			require.NoError(t, err)
			assert.Zero(t, c.PendingFaults())
			assert.Equal(t, []string{"DTW"}, c.Values("flights"))
		})
	}
}

func TestOffsetsOfASplitBatch(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	a := newAppender(t)
	var runs [][2]int64
	wrapped := stream.New(struct{ stream.Transport }{a.client.Transport()})
	p, err := wrapped.Producer(ctx, "t", stream.ProducerOptions{
		Linger:       time.Hour,
		BatchRecords: 3,
		Acknowledged: func(at stream.Appended, n int) {
			runs = append(runs, [2]int64{at.Offset, int64(n)})
		},
	})
	require.NoError(t, err)

	// A large record is sent alone. Another writer overtakes the rest of its batch.
	a.DelayRequests(kafkatest.Requests{Type: "Produce", Skip: 1}, time.Hour)
	var sent []*stream.Pending
	for _, size := range []int{999_990, 1, 1} {
		pending, err := p.SendTo(ctx, 0, record.Record{Value: make([]byte, size)})
		require.NoError(t, err)
		sent = append(sent, pending)
	}
	a.await(1, 0)
	other := dial(t, a.Addrs()...).Transport()
	_, err = other.Produce(ctx, stream.Partition{Topic: "t"}, "", make([]record.Record, 4))
	require.NoError(t, err)
	a.Heal()
	require.NoError(t, p.Close())

	for i, want := range []int64{0, 5, 6} {
		at, err := sent[i].Wait(ctx)
		require.NoError(t, err)
		assert.Equal(t, want, at.Offset)
	}
	assert.Equal(t, [][2]int64{{0, 1}, {5, 2}}, runs)
}
