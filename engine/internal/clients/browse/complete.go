package browse

import (
	"context"
	"errors"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
)

const (
	// transactionPoll is how often a complete read checks whether a transaction has ended.
	transactionPoll = 50 * time.Millisecond
	// quietPolls pass before a wait is reported. Most transactions end sooner.
	quietPolls = 10
)

// BlockedError reports that a read gave up waiting for an open transaction.
type BlockedError struct{ End End }

func (e *BlockedError) Error() string {
	return e.End.Explain(time.Now()) + "; let its producer end it, or let it time out, and read again"
}

// Complete returns a transport for one read that must have every record written so far, also those
// behind an open transaction. Its Latest offset is the high watermark. A Fetch that an open
// transaction holds back waits for it, and fails with a *BlockedError once wait has passed since
// this call. waiting, if not nil, is told of a wait that lasts, possibly from several goroutines.
//
// A reader that stops at Latest thus waits only for the transactions that were open when it looked
// that offset up. A busy topic always has a later one open.
func Complete(t stream.Transport, wait time.Duration, waiting func(End)) stream.Transport {
	return &completeTransport{Transport: t, deadline: time.Now().Add(wait), waiting: waiting}
}

type completeTransport struct {
	stream.Transport
	deadline time.Time
	waiting  func(End)
}

func (t *completeTransport) Offset(
	ctx context.Context, p stream.Partition, where stream.Where, at time.Time,
) (int64, error) {
	if where != stream.Latest && where != stream.AtTime {
		return t.Transport.Offset(ctx, p, where, at)
	}
	end, err := FindEndOffsets(ctx, t.Transport, p)
	if err != nil || where == stream.Latest {
		return end.HighWatermark, err
	}

	// A lookup by time that finds nothing stops at an open transaction.
	offset, err := t.Transport.Offset(ctx, p, where, at)
	if err != nil || offset < end.LastStableOffset || !end.Blocked() {
		return offset, err
	}
	if _, err := t.awaitStable(ctx, p, end.HighWatermark-1); err != nil {
		return 0, err
	}
	return t.Transport.Offset(ctx, p, where, at)
}

func (t *completeTransport) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	f, err := t.Transport.Fetch(ctx, q)
	// Another program's directory has no offsets behind an open transaction.
	if f.NextOffset > q.Offset || err != nil && !errors.Is(err, failure.OutOfRange) {
		return f, err
	}

	waited, waitErr := t.awaitStable(ctx, q.Partition, q.Offset)
	if waitErr != nil {
		return stream.Fetched{}, waitErr
	}
	if !waited {
		return f, err
	}
	return t.Transport.Fetch(ctx, q)
}

// awaitStable waits until no open transaction hides an offset, and reports whether one did.
func (t *completeTransport) awaitStable(
	ctx context.Context, p stream.Partition, offset int64,
) (waited bool, err error) {
	for polls := 0; ; polls++ {
		late := !time.Now().Before(t.deadline) // before the lookup, in case the process stalls
		end, err := FindEndOffsets(ctx, t.Transport, p)
		if err != nil || offset < end.LastStableOffset || offset >= end.HighWatermark {
			return polls > 0, err
		}

		if late {
			return true, &BlockedError{end.identify(ctx, t.Transport)}
		}
		if polls == quietPolls && t.waiting != nil {
			t.waiting(end.identify(ctx, t.Transport))
		}

		if err := schedule.Sleep(ctx, transactionPoll); err != nil {
			return true, err
		}
	}
}
