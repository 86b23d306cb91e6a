package stream_test

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/kafkaclient"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/workbench"
)

// Kafka lets a client read ten seconds' worth of its quota at once, and then answers with empty fetches. The topic holds
// fifteen seconds' worth, and each reader has a quota of its own.
func TestReadersFinishUnderAKafkaQuota(t *testing.T) {
	if apacheKafka == "" {
		t.Skip("LOGBOOK_TEST_KAFKA is not set; make kafka runs this")
	}
	const rate, batches, perBatch = 200_000, 30, 100
	const topic = "throttled" // the tests of other packages share this Kafka
	ctx, target := t.Context(), openDirectory(t)
	h, err := openKafka(t).CreateTopic(ctx, topic, 1, nil)
	require.NoError(t, err)
	for range batches {
		batch := make([]record.Record, perBatch)
		for i := range batch {
			batch[i].Value = make([]byte, 1000)
			rand.Read(batch[i].Value) // incompressible
		}
		_, err := h.AppendTo(ctx, 0, batch...)
		require.NoError(t, err)
	}
	readers := map[string]func(*stream.Client) (int64, error){
		"records": func(log *stream.Client) (int64, error) {
			h, err := log.Topic(ctx, topic)
			if err != nil {
				return 0, err
			}
			return countAll(h.Records(ctx, 0, 0))
		},
		"query": func(log *stream.Client) (int64, error) {
			return countAll(workbench.Records(ctx, log, topic, workbench.Query{}))
		},
		"last": func(log *stream.Client) (int64, error) {
			all := browse.Range{Partition: stream.Partition{Topic: topic}, End: batches * perBatch}
			last, err := all.Last(ctx, log.Transport(), all.End-1, nil)
			return last.End - last.Start + 1, err
		},
		"copy": func(log *stream.Client) (int64, error) {
			report, err := mirror.Copy(ctx, log, target, mirror.Options{})
			if err != nil {
				return 0, err
			}
			return report.Partitions[0].Records, nil
		},
	}
	var running sync.WaitGroup
	defer running.Wait()
	for name, read := range readers {
		id := "limited-" + name
		limitFetchRate(t, id, rate)
		log, err := kafkaclient.Dial(kafkaclient.Options{Brokers: []string{apacheKafka}, Name: id})
		require.NoError(t, err)
		running.Go(func() {
			defer log.Close()
			n, err := read(log.Client)
			assert.NoError(t, err, name)
			assert.EqualValues(t, batches*perBatch, n, name)
		})
	}
}

func countAll[R any](all func(func(R, error) bool)) (n int64, err error) {
	for _, err := range all {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// limitFetchRate gives a client ID a quota until the test ends, and waits until the broker knows it.
func limitFetchRate(t *testing.T, id string, bytesPerSecond float64) {
	c, err := kgo.NewClient(kgo.SeedBrokers(apacheKafka))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	admin := kadm.NewClient(c)
	alter := func(remove bool) {
		altered, err := admin.AlterClientQuotas(context.Background(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &id}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: bytesPerSecond, Remove: remove}},
		}})
		require.NoError(t, err)
		require.NoError(t, altered[0].Err)
	}
	alter(false)
	t.Cleanup(func() { alter(true) })
	require.Eventually(t, func() bool {
		quotas, _ := admin.DescribeClientQuotas(t.Context(), false, nil)
		return slices.ContainsFunc(quotas, func(q kadm.DescribedClientQuota) bool { return q.Entity.String() == "{client-id="+id+"}" })
	}, 20*time.Second, 20*time.Millisecond)
}
