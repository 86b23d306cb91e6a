package kafka

import (
	"errors"
	"slices"
	"sync"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
)

// gaps remembers the batches of one connection that an outage refused.
//
// If the outage ends while later batches are in flight, the partition finds them out of order.
// librdkafka answers that error by resending every unacknowledged batch in a new epoch, even one
// that the previous leader has stored. After errBehindGap, it resends them unchanged.
//
// This works around librdkafka's issue 4953, and can go once the versions in use have a fix.
type gaps struct {
	mu      sync.Mutex
	refused map[sequenceKey][]int32 // sequence numbers of the latest refused batches, ascending
}

// maxGaps limits the sequences that a connection remembers. At the limit, it forgets them all.
const maxGaps = 1000

// maxGapBatches limits the refused batches remembered of one sequence, so that a producer that
// resends none still learns of the gap. It is the number that may be in flight.
const maxGapBatches = 5

// errBehindGap has a code that librdkafka does not count against a record's retries.
var errBehindGap = fault.New(failure.Unavailable, fault.NotLeaderForPartition,
	"kafka: an outage refused an earlier batch of this producer; try again")

// explain returns the error to report for a batch that failed with err. That is errBehindGap if
// the partition is waiting for a batch that was refused ahead of it, and otherwise err.
func (g *gaps) explain(s sequence, err error) error {
	if s.number < 0 {
		return err
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	ahead := g.refused[s.key]
	delete(g.refused, s.key)
	if len(ahead) > 0 && s.number <= ahead[len(ahead)-1] {
		ahead = nil // the producer has started over with its oldest batch
	}

	order, outOfOrder := errors.AsType[*node.SequenceError](err)
	if outOfOrder && slices.Contains(ahead, order.Expected) {
		err = errBehindGap
	}
	if !isOutage(err) {
		return err
	}

	if g.refused == nil || len(g.refused) >= maxGaps {
		g.refused = map[sequenceKey][]int32{}
	}
	ahead = append(ahead, s.number)
	g.refused[s.key] = ahead[max(0, len(ahead)-maxGapBatches):]
	return err
}
