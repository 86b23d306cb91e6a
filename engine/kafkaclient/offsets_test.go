package kafkaclient_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
)

// The client's patience ends before the request to the hung broker times out.
func TestTopicIsIdentifiedDespiteAHungBroker(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 1}})
	client, err := kafkaclient.Dial(kafkaclient.Options{Brokers: c.Addrs(), Patience: 8 * time.Second})
	require.NoError(t, err)
	defer client.Close()
	transport := client.Transport()
	want, err := transport.IdentifyTopic(t.Context(), "t")
	require.NoError(t, err)

	c.DelayRequests(kafkatest.Requests{Type: "Metadata", Topic: "t"}, time.Hour)
	defer c.Heal()
	got, err := transport.IdentifyTopic(t.Context(), "t")

	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Zero(t, c.PendingFaults())
}
