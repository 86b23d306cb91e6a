package browse

import (
	"context"
	"fmt"
	"time"

	"logbook/engine/stream"
)

// End is the end of a partition. A read_committed consumer stops at LastStableOffset, which an open transaction keeps
// below HighWatermark.
type End struct {
	Partition        stream.Partition
	HighWatermark    int64
	LastStableOffset int64
	// Transaction is the oldest open transaction. It is nil if the partition is not blocked, or if the broker does not
	// tell the caller.
	Transaction *stream.OpenTransaction
}

// identifyTimeout limits the lookup of a transaction, which involves every broker.
const identifyTimeout = 5 * time.Second

// FindEnd looks up the end of a partition. It fails only if the offsets are unavailable, and not if the transaction
// cannot be identified.
func FindEnd(ctx context.Context, t stream.Transport, p stream.Partition) (End, error) {
	end, err := FindEndOffsets(ctx, t, p)
	return end.identify(ctx, t), err
}

// identify returns e with its Transaction.
func (e End) identify(ctx context.Context, t stream.Transport) End {
	if e.Blocked() {
		ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
		defer cancel()
		e.Transaction, _ = t.OldestTransaction(ctx, e.Partition)
	}
	return e
}

// FindEndOffsets is FindEnd without the Transaction, which saves a request to every broker.
func FindEndOffsets(ctx context.Context, t stream.Transport, p stream.Partition) (End, error) {
	// Read the high watermark first. In the other order, records appended between the two requests would be mistaken for
	// an open transaction.
	high, err := t.Offset(ctx, p, stream.HighWatermark, time.Time{})
	var stable int64
	if err == nil {
		stable, err = t.Offset(ctx, p, stream.Latest, time.Time{})
	}
	if err != nil {
		return End{}, fmt.Errorf("looking up the offsets of partition %v: %w", p, err)
	}
	return End{Partition: p, HighWatermark: max(high, stable), LastStableOffset: stable}, nil
}

// Blocked reports whether an open transaction hides records from read_committed consumers.
func (e End) Blocked() bool { return e.LastStableOffset < e.HighWatermark }

// Explain describes a blocked partition, as in:
//
//	orders/0 has an open transaction (transactional ID "billing", open for 2m5s), so offsets 100 to 5100 cannot be read yet
func (e End) Explain(now time.Time) string {
	var which string
	switch t := e.Transaction; {
	case t == nil:
	case t.TransactionalID == "":
		which = fmt.Sprintf(" (producer ID %d)", t.ProducerID)
	case t.Started.IsZero():
		which = fmt.Sprintf(" (transactional ID %q)", t.TransactionalID)
	default:
		which = fmt.Sprintf(" (transactional ID %q, open for %v)", t.TransactionalID, max(0, now.Sub(t.Started)).Round(time.Second))
	}
	return fmt.Sprintf("%v has an open transaction%s, so offsets %d to %d cannot be read yet", e.Partition, which, e.LastStableOffset, e.HighWatermark-1)
}
