package idempotence

import (
	"bytes"
	"context"
	"slices"

	"logbook/engine/record"
	"logbook/engine/topic"
)

type batchKey struct{}

type numberedBatch struct {
	partition topic.Partition
	records   []record.Record
	producer  record.Producer
}

// WithProducer returns a context under which a transport's Produce sends these records to p as
// one batch with the given header fields, instead of numbering the batch itself. The caller
// handles a refusal; see Refused.
func WithProducer(
	ctx context.Context, p topic.Partition, records []record.Record, producer record.Producer,
) context.Context {
	return context.WithValue(ctx, batchKey{}, &numberedBatch{p, records, producer})
}

// ProducerFor returns the fields that WithProducer was given for this batch, or nil. A wrapper
// around a transport may write other batches with the same context, and a broker would drop
// those as retries if they shared a sequence number.
func ProducerFor(ctx context.Context, p topic.Partition, records []record.Record) *record.Producer {
	b, ok := ctx.Value(batchKey{}).(*numberedBatch)
	if !ok || b.partition != p || !slices.EqualFunc(b.records, records, sameKeyAndValue) {
		return nil
	}
	return &b.producer
}

func sameKeyAndValue(a, b record.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

// Refused reports whether err means that a batch was not stored, possibly because of its producer ID or sequence number.
func Refused(err error) bool { return mayBeOutOfOrder(err) || CannotDeduplicate(err) }
