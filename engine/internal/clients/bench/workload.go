// Package bench measures the throughput and latency of a broker, and of two baselines on the same
// machine: a TCP relay and a file.
package bench

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"logbook/engine/internal/schedule"
)

// A Workload is the traffic that each measurement sends.
type Workload struct {
	Size     int     // bytes in a value; at least StampBytes
	Batch    int     // records in a batch
	Writers  int     // concurrent writers
	Rate     float64 // records a second, of all writers together; 0 means unlimited
	Duration time.Duration
	WarmUp   time.Duration

	produced *recordStamper // set by produce, for consume
}

// Measurements is the number of results that Run returns.
const Measurements = 5

// Run measures the two baselines, and then producing, consuming and both at once. It calls progress
// after each measurement.
func (b *Workload) Run(ctx context.Context, t *Topic, progress func(Result)) ([]Result, error) {
	var results []Result
	for _, measure := range [Measurements]func() (Result, error){
		func() (Result, error) { return b.relay(ctx) },
		func() (Result, error) { return b.file(ctx) },
		func() (Result, error) { return b.produce(ctx, t.broker, len(t.starts)) },
		func() (Result, error) { return b.consume(ctx, t.broker, t.starts) },
		func() (Result, error) { return b.endToEnd(ctx, t.broker) },
	} {
		r, err := measure()
		if err != nil {
			return nil, err
		}
		results = append(results, r)
		progress(r)
	}

	for i := range results[1:] {
		// Express each throughput relative to the network baseline in results[0]. Skip this if the baseline is zero, because
		// JSON cannot encode infinity.
		if results[0].PerSecond > 0 {
			results[i+1].OfRelay = results[i+1].PerSecond / results[0].PerSecond
		}
	}
	return results, nil
}

func (b *Workload) produce(ctx context.Context, broker Broker, partitions int) (Result, error) {
	b.produced = newRecordStamper()
	c := b.startMeasurement()
	nextPartition := b.assignPartitions(partitions)
	err := b.runWriters(ctx, c, func(w int, due time.Time) error {
		values := b.newBatch()
		b.produced.stamp(values)
		err := broker.write(ctx, nextPartition(w), values)
		if err == nil {
			c.observe(b.Batch, due)
		}
		return err
	})
	return b.result("produce", c), err
}

// consume measures repeated scans of the records that produce wrote, from the given offsets on.
func (b *Workload) consume(ctx context.Context, broker Broker, starts []int64) (Result, error) {
	total := b.produced.stamped.Load()
	c := b.startMeasurement()
	for time.Now().Before(c.end) && ctx.Err() == nil {
		reading, stop := context.WithDeadline(ctx, c.end)
		var n atomic.Uint64
		began := time.Now()
		err := broker.read(reading, starts, func(value []byte) {
			if _, ok := b.produced.identify(value); !ok {
				return
			}
			if n.Add(1) == total {
				stop()
			}
			c.observe(1, began)
		})
		stop()
		if err != nil {
			return Result{}, err
		}
	}
	r := b.result("consume", c)
	r.P50, r.P99, r.P999, r.Within = 0, 0, 0, nil // rereading old records has no meaningful latency, so report only throughput
	return r, ctx.Err()
}

// endToEnd produces and consumes concurrently, and measures latency from the scheduled send time to delivery.
func (b *Workload) endToEnd(ctx context.Context, broker Broker) (Result, error) {
	ends, err := broker.endOffsets(ctx)
	if err != nil {
		return Result{}, err
	}
	deliveries := newDeliveryTracker(b.Batch)
	c := b.startMeasurement()
	reading, stop := context.WithCancel(ctx)
	defer stop()
	read := make(chan error, 1)
	go func() {
		read <- broker.read(reading, ends, func(value []byte) {
			if due, ok := deliveries.deliver(value); ok {
				c.observe(1, due)
			}
		})
	}()
	nextPartition := b.assignPartitions(len(ends))
	err = b.runWriters(ctx, c, func(w int, due time.Time) error {
		values := b.newBatch()
		deliveries.add(values, due)
		return broker.write(ctx, nextPartition(w), values)
	})

	// Let the consumer catch up, unless it has failed.
	deadline := time.Now().Add(b.Duration)
	for err == nil && len(read) == 0 && b.inFlight(c) > 0 && time.Now().Before(deadline) {
		err = schedule.Sleep(ctx, time.Millisecond)
	}

	r := b.result("end to end", c)
	stop()
	return r, errors.Join(cmp.Or(err, ctx.Err()), <-read)
}
