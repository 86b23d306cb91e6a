package main

import (
	"cmp"
	"context"
	"sync"
	"time"

	"logbook/engine/internal/schedule"
	"logbook/engine/record"
)

// maxOrderedRead is the most offsets that consume prints in a fixed order. A larger read
// interleaves its partitions, which is faster.
const maxOrderedRead = 100_000

// orderedRead is shared by readers that fetch together and print in turn.
type orderedRead struct {
	cancel context.CancelFunc
	grace  time.Duration // how long the read goes on after a partition has failed

	mu       sync.Mutex
	printErr error // why the output has ended: --count, or a failure to decode or write
	fetchErr error // the failure of the first partition that could not be read
}

// readInOrder runs the readers, and prints their partitions one after the other. A reader holds at
// most one response while it waits.
//
// A partition that cannot be read does not end the read at once, because the later ones have not
// had their turn. Those then print one response each in turn, and the rest concurrently. They share
// one more --timeout, or else a broker that hangs would cost a timeout for each partition.
func (c *consumeCmd) readInOrder(ctx context.Context, readers []*partitionReader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	o := &orderedRead{cancel: cancel, grace: c.o.timeout}
	var wg sync.WaitGroup
	turn := make(chan struct{})
	close(turn)
	for _, r := range readers {
		own, next := turn, make(chan struct{})
		wg.Go(func() { o.run(ctx, r, own, next) })
		turn = next
	}
	wg.Wait()

	o.mu.Lock()
	defer o.mu.Unlock()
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
	if err != nil {
		go o.cancelAfterGrace(ctx, err)
	}

	<-turn
	o.setFetchErr(err)
}

// cancelAfterGrace ends the read with a partition's error, unless it ends sooner.
func (o *orderedRead) cancelAfterGrace(ctx context.Context, err error) {
	if schedule.Sleep(ctx, o.grace) == nil {
		o.setFetchErr(err)
		o.cancel()
	}
}

// setFetchErr records a reader's result, unless the read has already failed or ended.
func (o *orderedRead) setFetchErr(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.printErr == nil && o.fetchErr == nil {
		o.fetchErr = err
	}
}
