package client

import (
	"context"

	"logbook/engine/internal/clients/idempotence"
	"logbook/engine/record"
	"logbook/engine/wire"
)

// ProduceBatch writes a batch with or without a producer ID, for BenchmarkIdempotence.
func (c *Client) ProduceBatch(ctx context.Context, name string, idempotent bool, records []record.Record) (Produced, error) {
	if idempotent {
		return c.produce(ctx, name, 0, "", records)
	}
	return c.sendBatch(ctx, wire.TopicPartition{Topic: name}, "", records, new(idempotence.Attempts))
}
