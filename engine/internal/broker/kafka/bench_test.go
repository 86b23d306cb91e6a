package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// BenchmarkFetchSmallBatches fetches 10,000 batches of one record. The client does not decode them,
// so the broker's work for each batch dominates. Run it with make compare.
func BenchmarkFetchSmallBatches(b *testing.B) {
	const batches = 10_000
	cluster := kafkatest.Start(b, kafkatest.Options{Topics: map[string]int{"t": 1}})
	c, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.DefaultProduceTopic("t"))
	require.NoError(b, err)
	defer c.Close()

	for range batches {
		require.NoError(b, c.ProduceSync(b.Context(), kgo.StringRecord("delayed")).FirstErr())
	}

	q := kmsg.NewPtrFetchRequest()
	q.Topics = []kmsg.FetchRequestTopic{{
		TopicID:    cluster.Server(1).Service().Image().Topic("t").ID,
		Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20}},
	}}
	for b.Loop() {
		r, err := q.RequestWith(b.Context(), c.Broker(1))
		require.NoError(b, err)
		require.Len(b, r.Topics[0].Partitions[0].RecordBatches, batches*75)
	}
}
