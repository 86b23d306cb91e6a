package engine

import (
	"context"
	"sync/atomic"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// writeTracker is a transport that notes when the program first appends a record or changes a topic's settings.
// Committing offsets and creating a topic do not count, because readers do both.
//
// A failed append counts, because retention may be what frees the disk space for the next one.
type writeTracker struct {
	*localTransport
	written *atomic.Bool
}

func (w writeTracker) noteWrite() {
	if !w.written.Load() { // concurrent appends need not contend for the cache line
		w.written.Store(true)
	}
}

func (w writeTracker) Produce(ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record) (stream.Appended, error) {
	w.noteWrite()
	return w.localTransport.Produce(ctx, p, acks, records)
}

func (w writeTracker) ProduceInTransaction(ctx context.Context, by stream.ProducerID, p stream.Partition, batch []byte) error {
	w.noteWrite()
	return w.localTransport.ProduceInTransaction(ctx, by, p, batch)
}

func (w writeTracker) AlterTopic(ctx context.Context, name string, change stream.TopicChange) error {
	err := w.localTransport.AlterTopic(ctx, name, change)
	if err == nil && len(change.Settings()) > 0 {
		w.noteWrite()
	}
	return err
}
