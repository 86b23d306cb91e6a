package workbench

import (
	"context"
	"sync/atomic"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

const (
	bufferBytes   = 8 << 20
	maxBatchBytes = 256 << 10
)

// batcher buffers records and appends them to all partitions in parallel. Unlike a stream.Producer, it stops writing
// to a partition after a failure, so the stored records have no gaps. Batching does not depend on timing, so the same
// file always gives the same batches.
type batcher struct {
	target     *stream.TopicHandle
	batchBytes int
	report     func(stored int64)
	turns      topic.RoundRobinCounters
	queues     [][]record.Record // by partition
	buffered   int
	stored     atomic.Int64
}

func newBatcher(target *stream.TopicHandle, batchBytes int, report func(stored int64)) *batcher {
	return &batcher{target: target, batchBytes: min(batchBytes, maxBatchBytes), report: report, queues: make([][]record.Record, target.Partitions())}
}

func (b *batcher) add(ctx context.Context, r record.Record) error {
	p := b.turns.Choose(b.target.Name(), b.target.Partitioner(), r.Key, len(b.queues))
	b.queues[p] = append(b.queues[p], r)
	if b.buffered += r.Size() + fileimport.BatchOverhead; b.buffered >= bufferBytes {
		return b.flush(ctx)
	}
	return nil
}

func (b *batcher) flush(ctx context.Context) error {
	err := schedule.Each(len(b.queues), browse.Parallelism, func(p int) error {
		for queue := b.queues[p]; len(queue) > 0; {
			n := b.countBatch(queue)
			if _, err := b.target.AppendTo(ctx, p, queue[:n]...); err != nil {
				return err
			}
			b.stored.Add(int64(n))
			queue = queue[n:]
		}
		return nil
	})
	clear(b.queues)
	b.buffered = 0
	b.report(b.stored.Load())
	return err
}

// countBatch returns how many records from the front of the queue fit in one batch.
func (b *batcher) countBatch(queue []record.Record) int {
	size := 0
	for i, r := range queue {
		if size += r.Size() + fileimport.BatchOverhead; size > b.batchBytes {
			return max(1, i)
		}
	}
	return len(queue)
}
