package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/commitlog"
	"logbook/engine/service"
)

// sequenceKey identifies a run of sequence numbers.
type sequenceKey struct {
	producer  service.Producer
	partition service.Partition
}

// maxUnverified limits the sequences that a connection remembers.
const maxUnverified = 10_000

// joinInOrder is joinTransaction, but also refuses the batches behind an unverified one. Without
// KIP-890, a partition lets an unknown producer start at any sequence number, so they would
// overtake it, and librdkafka would commit the transaction without it. A producer resends its
// oldest batch first, so any resent batch ends the refusals.
//
// Only the goroutine that reads requests may call it.
func (c *conn) joinInOrder(q *kmsg.ProduceRequest, batch *commitlog.Batch, p service.Partition) error {
	b, _ := batch.Producer()
	if !b.Transactional || q.Version >= produceTxnV2 {
		return c.joinTransaction(q, batch, p)
	}

	key := sequenceKey{service.Producer{ID: b.ID, Epoch: b.Epoch}, p}
	if refused, ok := c.unverified[key]; ok && b.First > refused {
		c.unverified[key] = b.First
		return errTxnUnverified
	}
	delete(c.unverified, key)

	err := c.joinTransaction(q, batch, p)
	if errors.Is(err, errTxnUnverified) {
		if c.unverified == nil || len(c.unverified) >= maxUnverified {
			c.unverified = map[sequenceKey]int32{}
		}
		c.unverified[key] = b.First
	}
	return err
}
