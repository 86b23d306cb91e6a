package kafkaclient_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/clients/idempotence"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// forgetfulBroker keeps the log of one partition, and recognizes no retry. The first Produce gets
// an error that leaves its outcome open.
type forgetfulBroker struct {
	first      string // what becomes of the first attempt: "lost", "stored" or "late"
	other      bool   // another producer writes meanwhile
	unreadable bool

	log    []byte
	end    int64
	late   []byte
	failed bool
	copies atomic.Int64
}

func (b *forgetfulBroker) store(t *testing.T, batch []byte) int64 {
	var decoded kmsg.RecordBatch
	assert.NoError(t, decoded.ReadFrom(batch))
	if decoded.ProducerID >= 0 {
		b.copies.Add(1)
	}
	decoded.FirstOffset = b.end
	b.log = decoded.AppendTo(b.log)
	b.end += int64(decoded.NumRecords)
	return decoded.FirstOffset
}

func (b *forgetfulBroker) produce(t *testing.T, q *kmsg.ProduceRequest) kmsg.Response {
	batch := q.Topics[0].Partitions[0].Records
	result := kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.RequestTimedOut.Code}
	if b.failed {
		if b.late != nil {
			b.store(t, b.late)
		}
		result = kmsg.ProduceResponseTopicPartition{BaseOffset: b.store(t, batch)}
	} else {
		if b.other {
			other, _ := record.V2.AppendFrames(nil, values("other"), record.Encoding{Timestamp: time.Now()})
			b.store(t, other)
		}
		switch b.first {
		case "stored":
			b.store(t, batch)
		case "late":
			b.late = batch
		}
	}
	b.failed = true

	r := q.ResponseKind().(*kmsg.ProduceResponse)
	r.Topics = []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{result}}}
	return r
}

func (b *forgetfulBroker) answer(t *testing.T, request kmsg.Request) kmsg.Response {
	switch q := request.(type) {
	case *kmsg.ProduceRequest:
		return b.produce(t, q)
	case *kmsg.ListOffsetsRequest:
		r := q.ResponseKind().(*kmsg.ListOffsetsResponse)
		r.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: b.end}}}}
		return r
	case *kmsg.FetchRequest:
		p := kmsg.FetchResponseTopicPartition{RecordBatches: b.log}
		if b.unreadable {
			p = kmsg.FetchResponseTopicPartition{ErrorCode: kerr.TopicAuthorizationFailed.Code}
		}
		r := q.ResponseKind().(*kmsg.FetchResponse)
		r.Topics = []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{p}}}
		return r
	}
	return nil
}

// appendOld appends a record of last week through the broker.
func (b *forgetfulBroker) appendOld(t *testing.T, numbered bool) (stream.Appended, error) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	c.Control(func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		r := b.answer(t, q)
		return r, nil, r != nil
	})

	p := stream.Partition{Topic: "t"}
	records := []record.Record{{Value: []byte("payment"), Timestamp: time.Now().AddDate(0, 0, -7)}}
	ctx := t.Context()
	if numbered {
		ctx = idempotence.WithProducer(ctx, p, records, record.Producer{ID: 7})
	}
	return dial(t, c.ListenAddrs()...).Transport().Produce(ctx, p, stream.AcksDefault, records)
}

func TestRetryOfOldRecordsOnABrokerThatForgetsProducers(t *testing.T) {
	for name, c := range map[string]struct {
		broker   *forgetfulBroker
		numbered bool // as in a copy
		offset   int64
		err      string
	}{
		"stored":               {broker: &forgetfulBroker{first: "stored"}},
		"stored after another": {broker: &forgetfulBroker{first: "stored", other: true}, offset: 1},
		"lost":                 {broker: &forgetfulBroker{first: "lost", other: true}, offset: 1},
		"lost, write only":     {broker: &forgetfulBroker{first: "lost", unreadable: true}},
		"stored by a copy":     {broker: &forgetfulBroker{first: "stored"}, numbered: true},
		"lost by a copy":       {broker: &forgetfulBroker{first: "lost"}, numbered: true},
		"stored, write only":   {broker: &forgetfulBroker{first: "stored", unreadable: true}, err: "is unknown"},
		"late":                 {broker: &forgetfulBroker{first: "late"}, err: "stored twice, at offsets 0 and 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, err := c.broker.appendOld(t, c.numbered)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, c.offset, at.Offset)
			assert.EqualValues(t, 1, c.broker.copies.Load())
		})
	}
}
