package kafka_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/commitlog"
	"logbook/engine/service"
)

// The broker verifies a batch's checksum on every fetch, including repeated fetches, because librdkafka clients skip
// that check by default.
func TestFetchVerifiesEveryBatch(t *testing.T) {
	b := &broker{t: t, dir: t.TempDir()}
	b.open("127.0.0.1:0")
	t.Cleanup(b.close)
	c := b.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: make([]byte, 200_000)}).FirstErr())
	fetch := func() kmsg.FetchResponseTopicPartition {
		q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1 << 20
		q.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		return b.roundTrip(q, 11).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	}
	require.NotEmpty(t, fetch().RecordBatches)

	f, err := os.OpenFile(filepath.Join(b.dir, "topics/t/partition-000000", commitlog.SegmentName(0)+".log"), os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte{1}, 100_000)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	got := fetch()
	assert.Equal(t, kerr.CorruptMessage.Code, got.ErrorCode)
	assert.Zero(t, len(got.RecordBatches))
	assert.Equal(t, []service.Partition{{Topic: "t"}}, b.svc.Unusable())
}
