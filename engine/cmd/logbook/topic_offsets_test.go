package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

func TestDescribeReportsTheHighWatermarkBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	c.Produce("t", "stable")
	k, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("t"))
	require.NoError(t, err)
	defer k.Close()
	require.NoError(t, k.BeginTransaction())
	require.NoError(t, k.ProduceSync(t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr())
	for _, address := range []string{c.Server(1).Address(), "kafka://" + c.Bootstrap()} {
		out, stderr, code := run(t, "", "--json", "topic", "describe", "t", "-b", address)
		require.Zero(t, code, stderr)
		assert.Contains(t, out, `"high_watermark":3`, address)
	}
}
