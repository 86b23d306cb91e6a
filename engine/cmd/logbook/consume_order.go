package main

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"logbook/engine/record"
)

// maxOrderedRead is the most offsets that consume prints in a fixed order. A larger read
// interleaves its partitions, which is faster.
const maxOrderedRead = 100_000

// orderedRead is shared by readers that fetch together and print in turn.
type orderedRead struct {
	cancel context.CancelFunc

	mu       sync.Mutex
	printErr error // why the output has ended: --count, or a failure to decode or write
	fetchErr error // the failure of the first partition that could not be read
}

// readInOrder runs the readers, and prints their partitions one after the other. A reader holds at
// most one response while it waits.
//
// A partition that cannot be read does not end the read, because the later ones have not had their
// turn. Those then print one response each in turn, and the rest concurrently. Otherwise, a broker
// that has stopped would cost one timeout for each partition.
func (c *consumeCmd) readInOrder(ctx context.Context, readers []*partitionReader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	o := &orderedRead{cancel: cancel}
	var wg sync.WaitGroup
	turn := make(chan struct{})
	close(turn)
	for _, r := range readers {
		own, next := turn, make(chan struct{})
		wg.Go(func() { o.run(ctx, r, own, next) })
		turn = next
	}
	wg.Wait()

	if errors.Is(o.printErr, errCountReached) && !errors.Is(o.fetchErr, context.Canceled) {
		if o.fetchErr != nil {
			c.notef("--count was reached without the rest of a partition: %v", o.fetchErr)
		}
		return o.printErr
	}
	return cmp.Or(o.fetchErr, o.printErr)
}

// run reads one partition. It prints once turn is closed, and closes next to pass the turn on.
// The wait needs no context, because a canceled reader also passes its turn on.
func (o *orderedRead) run(ctx context.Context, r *partitionReader, turn, next chan struct{}) {
	passTurn := sync.OnceFunc(func() { close(next) })
	defer passTurn()

	err := r.run(ctx, func(ctx context.Context, records []record.Record, offsets int64) error {
		<-turn
		o.mu.Lock()
		defer o.mu.Unlock()

		if o.printErr == nil {
			o.printErr = r.printAll(ctx, records, offsets)
		}
		if o.printErr != nil {
			o.cancel()
		}
		if o.fetchErr != nil {
			passTurn()
		}
		return o.printErr
	})

	<-turn
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.printErr == nil && o.fetchErr == nil {
		o.fetchErr = err
	}
}
