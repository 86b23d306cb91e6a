package client

import (
	"context"
	"time"

	"logbook/engine/stream"
	"logbook/engine/wire"
)

// OldestTransaction returns a partition's oldest open transaction, or nil if there is none or the broker does not report it.
func (t *transport) OldestTransaction(ctx context.Context, p stream.Partition) (*stream.OpenTransaction, error) {
	q := wire.ListOffsets{Topic: p.Topic, Partition: p.ID, At: string(stream.Latest), Transaction: true}
	r, err := retry[wire.ListOffsetsReply](ctx, t.c, t.c.leader(p.Topic, p.ID), "list_offsets", q, 0)
	if err != nil || r.Transaction == nil {
		return nil, convertError(err)
	}
	open := &stream.OpenTransaction{ProducerID: r.Transaction.ProducerID, TransactionalID: r.Transaction.TransactionalID}
	if r.Transaction.StartedMS > 0 {
		open.Started = time.UnixMilli(r.Transaction.StartedMS)
	}
	return open, nil
}
