package engine

import (
	"context"

	"logbook/engine/service"
	"logbook/engine/stream"
)

// EndTransactionAndBump ends a transaction and returns the producer's next epoch.
func (l *localTransport) EndTransactionAndBump(ctx context.Context, by stream.ProducerID, commit bool) (stream.ProducerID, error) {
	next, err := callCoordinator(ctx, l, by.Transactional, func(done func(service.Producer, error)) func() {
		l.s.FinishTransactionAndBump(by.Transactional, toProducer(by), commit, done)
		return nil
	})
	return stream.ProducerID{Transactional: by.Transactional, ID: next.ID, Epoch: next.Epoch}, err
}
