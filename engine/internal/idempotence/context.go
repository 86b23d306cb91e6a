package idempotence

import (
	"context"

	"logbook/engine/record"
)

type producerKey struct{}

// WithProducer returns a context under which a transport's Produce sends its records as one batch with the given header
// fields, instead of numbering the batch itself. The caller handles a refusal; see Refused.
func WithProducer(ctx context.Context, p record.Producer) context.Context {
	return context.WithValue(ctx, producerKey{}, &p)
}

// ProducerFrom returns the fields given to WithProducer, or nil.
func ProducerFrom(ctx context.Context) *record.Producer {
	p, _ := ctx.Value(producerKey{}).(*record.Producer)
	return p
}

// Refused reports whether err means that a batch was not stored, possibly because of its producer ID or sequence number.
func Refused(err error) bool { return mayBeOutOfOrder(err) || CannotDeduplicate(err) }
