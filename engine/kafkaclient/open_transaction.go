package kafkaclient

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/stream"
)

// OldestTransaction returns a partition's oldest open transaction, or nil if there is none. It needs Kafka 3.0 or later (KIP-664).
func (t *transport) OldestTransaction(ctx context.Context, p stream.Partition) (*stream.OpenTransaction, error) {
	open, err := interruptible(ctx, func(ctx context.Context) (*stream.OpenTransaction, error) { return t.oldestProducer(ctx, p) })
	if open == nil {
		return nil, err
	}
	named, err := interruptible(ctx, func(ctx context.Context) (*stream.OpenTransaction, error) {
		return t.identifyProducer(ctx, *open), nil
	})
	if err != nil {
		return open, err
	}
	return named, nil
}

// oldestProducer asks a partition's leader for the producer ID of its oldest open transaction.
func (t *transport) oldestProducer(ctx context.Context, p stream.Partition) (*stream.OpenTransaction, error) {
	l, err := t.findLeader(ctx, p)
	if err != nil {
		return nil, err
	}
	q := kmsg.NewPtrDescribeProducersRequest()
	q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: p.Topic, Partitions: []int32{int32(p.ID)}}}
	r, err := q.RequestWith(ctx, t.c.Broker(int(l.broker)))
	if err != nil || len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0 {
		return nil, convertError(err)
	}
	got := r.Topics[0].Partitions[0]
	var oldest *stream.OpenTransaction
	var first int64
	for _, a := range got.ActiveProducers {
		if a.CurrentTxnStartOffset >= 0 && (oldest == nil || a.CurrentTxnStartOffset < first) {
			oldest, first = &stream.OpenTransaction{ProducerID: a.ProducerID}, a.CurrentTxnStartOffset
		}
	}
	return oldest, convertError(kerr.ErrorForCode(got.ErrorCode))
}

// identifyProducer adds the transactional ID and start time of a producer's unfinished transaction. It ignores errors,
// because only one broker has the answer and the others may be down.
func (t *transport) identifyProducer(ctx context.Context, open stream.OpenTransaction) *stream.OpenTransaction {
	listed, _ := t.admin.ListTransactions(ctx, []int64{open.ProducerID}, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
	for id := range listed {
		open.TransactionalID = id
		described, _ := t.admin.DescribeTransactions(ctx, id)
		if d := described[id]; d.Err == nil && d.StartTimestamp > 0 {
			open.Started = time.UnixMilli(d.StartTimestamp)
		}
	}
	return &open
}
