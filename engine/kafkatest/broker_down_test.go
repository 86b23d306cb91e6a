package kafkatest_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// Broker 1 has not heard from broker 3 since it started.
func TestTransactionEpochsAreOfferedWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	c.Stop(3)
	c.Stop(1)
	c.Restart(1)

	k, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()[0]))
	require.NoError(t, err)
	defer k.Close()
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "test", "1"
	r, err := q.RequestWith(t.Context(), k.SeedBrokers()[0])
	require.NoError(t, err)

	levels := map[string]int16{}
	for _, f := range r.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	assert.EqualValues(t, 2, levels["transaction.version"])
	assert.EqualValues(t, 2, r.FinalizedFeaturesEpoch)
}
