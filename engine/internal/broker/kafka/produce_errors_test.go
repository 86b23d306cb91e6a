package kafka_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
)

// produceRaw sends encoded records to a partition and returns that partition's result.
func (b *broker) produceRaw(version int16, transactional *string, topic string, records []byte) kmsg.ProduceResponseTopicPartition {
	b.t.Helper()
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis, q.TransactionID = -1, 5000, transactional
	t, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	t.Topic, p.Records = topic, records
	t.Partitions = append(t.Partitions, p)
	q.Topics = append(q.Topics, t)
	return b.roundTrip(q, version).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}

func encodeRecords(t *testing.T, enc record.Encoding, records ...record.Record) []byte {
	enc.Timestamp = time.Now()
	out, err := record.V2.AppendFrames(nil, records, enc)
	require.NoError(t, err)
	return out
}

// Invalid batches get the same error codes as from Apache Kafka.
func TestInvalidBatches(t *testing.T) {
	b := start(t, nil)
	r, err := kadm.NewClient(b.client()).CreateTopic(testContext(t), 1, 1, nil, "t")
	require.NoError(t, err)
	require.NoError(t, r.Err)
	init := kmsg.NewPtrInitProducerIDRequest()
	init.TransactionalID, init.TransactionTimeoutMillis = new("x"), 10_000
	find := kmsg.NewPtrFindCoordinatorRequest() // sending FindCoordinator creates the coordinator's internal topic, which InitProducerId needs
	find.CoordinatorKey, find.CoordinatorType = "x", 1
	var p *kmsg.InitProducerIDResponse
	require.Eventually(t, func() bool {
		b.roundTrip(find, 3)
		p = b.roundTrip(init, 4).(*kmsg.InitProducerIDResponse)
		return p.ErrorCode == 0
	}, 10*time.Second, 10*time.Millisecond)
	one := encodeBatch(t, -1, -1, -1, "a")
	transactional := encodeRecords(t, record.Encoding{
		Transactional: true, Producer: &record.Producer{ID: p.ProducerID, Epoch: p.ProducerEpoch},
	}, record.Record{Value: []byte("a")})
	for name, c := range map[string]struct {
		version int16
		id      *string
		records []byte
		want    error
	}{
		"one batch":                             {9, nil, one, nil},
		"two batches":                           {9, nil, slices.Concat(one, one), kerr.InvalidRecord},
		"a producer without a sequence":         {9, nil, encodeBatch(t, 7, 0, -1, "a"), kerr.InvalidRecord},
		"a transaction without an id":           {9, nil, transactional, kerr.TransactionalIDAuthorizationFailed},
		"partition not in the transaction":      {10, init.TransactionalID, transactional, kerr.InvalidTxnState},
		"partition not in the transaction, v11": {11, init.TransactionalID, transactional, kerr.TransactionAbortable},
	} {
		assert.Equal(t, c.want, kerr.ErrorForCode(b.produceRaw(c.version, c.id, "t", c.records).ErrorCode), name)
	}
}

// The response identifies the invalid records (KIP-467).
func TestRecordErrors(t *testing.T) {
	b := start(t, nil)
	r, err := kadm.NewClient(b.client()).CreateTopic(testContext(t), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "t")
	require.NoError(t, err)
	require.NoError(t, r.Err)
	now, later := time.Now(), time.Now().Add(5*time.Hour)
	for name, c := range map[string]struct {
		records []record.Record
		code    error
		want    []int32
	}{
		"without a key":    {[]record.Record{{Timestamp: now}, {Key: []byte("k"), Timestamp: now}, {Timestamp: now}}, kerr.InvalidRecord, []int32{0, 2}},
		"future timestamp": {[]record.Record{{Key: []byte("k"), Timestamp: now}, {Key: []byte("k"), Timestamp: later}}, kerr.InvalidTimestamp, []int32{1}},
	} {
		got := b.produceRaw(9, nil, "t", encodeRecords(t, record.Encoding{}, c.records...))
		assert.Equal(t, c.code, kerr.ErrorForCode(got.ErrorCode), name)
		var at []int32
		for _, x := range got.ErrorRecords {
			at = append(at, x.RelativeOffset)
			assert.NotEmpty(t, x.ErrorMessage)
		}
		assert.Equal(t, c.want, at, name)
	}
}

// DescribeProducers reports the timestamp of each producer's last batch, which tools use to detect hanging
// transactions.
func TestDescribeProducersReportsLastTimestamp(t *testing.T) {
	b := start(t, nil)
	r, err := kadm.NewClient(b.client()).CreateTopic(testContext(t), 1, 1, nil, "t")
	require.NoError(t, err)
	require.NoError(t, r.Err)
	require.Zero(t, b.produceRaw(9, nil, "t", encodeBatch(t, 7, 0, 0, "a")).ErrorCode)
	q := kmsg.NewPtrDescribeProducersRequest()
	q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
	got := b.roundTrip(q, 0).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers
	require.Len(t, got, 1)
	assert.EqualValues(t, 1e12, got[0].LastTimestamp)

	// InitProducerId without a transactional ID must allocate a new producer ID, even if the request carries an existing
	// one.
	init := kmsg.NewPtrInitProducerIDRequest()
	init.ProducerID, init.ProducerEpoch = 7, 0
	p := b.roundTrip(init, 4).(*kmsg.InitProducerIDResponse)
	assert.NotEqualValues(t, 7, p.ProducerID)
	assert.Zero(t, p.ProducerEpoch)
}
