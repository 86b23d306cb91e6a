package kafkaclient_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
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
