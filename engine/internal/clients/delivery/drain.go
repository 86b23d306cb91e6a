package delivery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// drainTransport fails all writes if, after an interrupt, none is acknowledged for one timeout.
// Otherwise the queued batches would wait for a hanging broker one after another.
type drainTransport struct {
	stream.Transport
	acked   chan struct{}
	stalled context.Context
}

// drainMargin lets a write that starts at the interrupt time out by itself, and so name the cause.
const drainMargin = 500 * time.Millisecond

// LimitDrain returns a transport whose writes fail if, after the interrupt, none is acknowledged
// for one timeout. Call stop after the last write.
func LimitDrain(
	interrupt context.Context, t stream.Transport, timeout time.Duration,
) (_ stream.Transport, stop func()) {
	stalled, giveUp := context.WithCancelCause(context.Background())
	d := &drainTransport{Transport: t, acked: make(chan struct{}, 1), stalled: stalled}

	context.AfterFunc(interrupt, func() {
		for stalled.Err() == nil {
			select {
			case <-d.acked:
			case <-stalled.Done():
			case <-time.After(timeout + drainMargin):
				giveUp(fmt.Errorf("no acknowledgement for %v, so the outcome of the writes "+
					"in flight is unknown: %w", timeout, context.DeadlineExceeded))
			}
		}
	})
	return d, func() { giveUp(nil) }
}

func (d *drainTransport) Produce(
	ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record,
) (stream.Appended, error) {
	if err := context.Cause(d.stalled); err != nil {
		return stream.Appended{}, err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(d.stalled, cancel)
	defer stop()

	at, err := d.Transport.Produce(ctx, p, acks, records)
	switch {
	case err == nil:
		select {
		case d.acked <- struct{}{}:
		default:
		}
	case errors.Is(err, context.Canceled) && d.stalled.Err() != nil:
		// The text may name the cause. It is not wrapped, because main does not print a cancellation.
		err = fmt.Errorf("%w; %s", context.Cause(d.stalled), err.Error())
	}
	return at, err
}
