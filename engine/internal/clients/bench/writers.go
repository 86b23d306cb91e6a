package bench

import (
	"bytes"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/internal/schedule"
)

// newBatch returns a batch of values without stamps.
func (b *Workload) newBatch() [][]byte {
	all := bytes.Repeat([]byte{'x'}, b.Batch*b.Size)
	out := make([][]byte, b.Batch)
	for i := range out {
		out[i] = all[i*b.Size : (i+1)*b.Size : (i+1)*b.Size]
	}
	return out
}

// runWriters starts one goroutine per writer. Each sends batches until the measurement ends, either as fast as it can
// or at the pace set by b.Rate. A writer that is behind its schedule then has b.Duration to catch up.
func (b *Workload) runWriters(ctx context.Context, c *measurement, write func(writer int, due time.Time) error) error {
	errs := make([]error, b.Writers)
	began := c.start.Add(-b.WarmUp)
	batchRate := b.Rate / float64(b.Batch)
	scheduled := math.Ceil(c.end.Sub(began).Seconds() * batchRate)

	// awaitTurn waits until batch n is due, or returns false once the measurement has ended.
	awaitTurn := func(n int) (due time.Time, ok bool) {
		switch {
		case b.Rate == 0:
			due = time.Now()
			return due, !due.After(c.end)
		case float64(n) >= scheduled:
			sleepUntil(ctx, c.end)
			return time.Time{}, false
		}
		due = began.Add(time.Duration(float64(n) / batchRate * float64(time.Second)))
		sleepUntil(ctx, due)
		return due, true
	}

	var group sync.WaitGroup
	for w := range b.Writers {
		group.Go(func() {
			// The time to catch up starts after the batch in flight, so a long stall leaves all of it.
			catchUpStart := sync.OnceValue(time.Now)
			for n := w; errs[w] == nil; n += b.Writers {
				due, ok := awaitTurn(n)
				if !ok || ctx.Err() != nil {
					return
				}
				if !time.Now().Before(c.end) && time.Since(catchUpStart()) >= b.Duration {
					return
				}

				c.sent.Add(1)
				errs[w] = write(w, due)
			}
		})
	}
	group.Wait()

	c.unsent = max(0, scheduled-float64(c.sent.Load()))
	return errors.Join(errors.Join(errs...), ctx.Err())
}

// assignPartitions returns a function that picks the partition for a writer's next batch. With at least as many
// writers as partitions, each writer uses one fixed partition. With fewer writers, batches go to all partitions
// round-robin.
func (b *Workload) assignPartitions(partitions int) func(writer int) int {
	if b.Writers >= partitions {
		return func(writer int) int { return writer % partitions }
	}
	var batches atomic.Int64
	return func(int) int { return int(batches.Add(1) % int64(partitions)) }
}

// sleepUntil returns at t, or as soon as ctx is done.
func sleepUntil(ctx context.Context, t time.Time) {
	if d := time.Until(t); d > 0 {
		_ = schedule.Sleep(ctx, d)
	}
}
