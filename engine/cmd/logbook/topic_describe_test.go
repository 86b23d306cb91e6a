package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

func TestTotalNamesUnknownPartitions(t *testing.T) {
	known := partitionJSON{First: 2, End: 5, Bytes: 100}
	unknown := partitionJSON{First: -1, End: -1, Bytes: -1}

	whole := formatTotal([]partitionJSON{known, known})
	assert.Regexp(t, `^6 offsets; 200 .* per replica$`, whole)
	assert.Equal(t, whole+", not counting 1 unknown partition",
		formatTotal([]partitionJSON{known, unknown, known}))
}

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
