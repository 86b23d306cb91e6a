package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/idempotence"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// An interrupted run may leave one batch per partition in doubt. The batch is either in the leader's log but not yet
// committed, which awaitCommitted detects, or still on its way there, which nothing can detect.
//
// Every run therefore writes as the same idempotent producer, with the target offset as the sequence number. Of two
// batches for one offset, the leader stores the first. It takes the second for a retry, or refuses it as out of order.

// copyProducerID is far above the IDs that Kafka assigns, which count up from 0. Changing it would expose a run to the
// late batch of an earlier release.
const copyProducerID = 0x6c6f67636f7079 // "logcopy"

// errOvertaken means that a batch of an earlier run took the offset at which this run began to write.
var errOvertaken = errors.New("the target keeps receiving other batches; " +
	"if they come from another copy, stop it and run this one again; otherwise, " + startOverAdvice)

// commitTimeout gives a cluster time to drop a stuck follower from the ISR, which takes Kafka up to 45 s by default.
const commitTimeout = time.Minute

// awaitCommitted waits until the target's leader has no uncommitted record, and returns the high watermark. The evidence
// is that the offset after the high watermark is out of range.
func (c *partitionCopy) awaitCommitted(ctx context.Context) (int64, error) {
	for deadline := time.Now().Add(commitTimeout); ; {
		end, err := highWatermark(ctx, c.to, c.p)
		if err != nil {
			return 0, err
		}
		_, err = c.to.Fetch(ctx, stream.Fetch{Partition: c.p, Offset: end + 1, MaxBytes: 1})
		switch {
		case hasCode(err, failure.OutOfRange), hasCode(err, failure.Unauthorized): // a first copy needs no permission to read
			return end, nil
		case err != nil:
			return 0, err
		case time.Now().After(deadline):
			return 0, fmt.Errorf("the target's records from offset %d on are still not replicated after %v; "+
				"start its offline brokers and, unless a client has written to the topic there, run the copy again",
				end, commitTimeout)
		}
		if err := schedule.Sleep(ctx, pollInterval); err != nil {
			return 0, err
		}
	}
}

// appendBatch stores the pending batch at the given offset of the target.
func (c *partitionCopy) appendBatch(ctx context.Context, offset int64) error {
	if c.compacts { // elsewhere a misplaced batch overwrites nothing, and is detected below
		if err := c.checkTargetEnd(ctx, offset); err != nil {
			return err
		}
	}

	at, err := c.produce(ctx, offset)
	if idempotence.Refused(err) && !c.unnumbered {
		if at.Offset, err = c.awaitCommitted(ctx); err != nil {
			return err
		}
		switch {
		case at.Offset == offset: // no batch is in the way, so the target does not accept this numbering
			c.unnumbered = true
			at, err = c.produce(ctx, offset)
		case !c.wrote:
			return errOvertaken
		}
	}
	if err != nil {
		return err
	}
	if at.Offset != offset {
		reason := fmt.Sprintf("expected the batch at offset %d; either another producer writes to the target, or a record was stored twice", offset)
		return &ConflictError{Partition: c.p, Offset: at.Offset, Reason: reason}
	}
	if !c.wrote && !c.topic.created {
		err = c.checkStored(ctx, offset)
	}
	c.wrote = err == nil
	return err
}

func (c *partitionCopy) produce(ctx context.Context, offset int64) (stream.Appended, error) {
	if !c.unnumbered {
		producer := record.Producer{ID: copyProducerID, BaseSequence: int32(offset & math.MaxInt32)}
		ctx = idempotence.WithProducer(ctx, c.p, c.batch, producer)
	}
	// With the target's default acks, a failover could lose an acknowledged batch or fail the write.
	at, err := c.to.Produce(stream.WithCompression(ctx, c.codec), c.p, stream.AcksQuorum, c.batch)
	// If a single record is too large, retry it with gzip. The broker's limit applies to the compressed size.
	if hasCode(err, failure.TooLarge) && len(c.batch) == 1 && c.codec != record.Gzip {
		at, err = c.to.Produce(stream.WithCompression(ctx, record.Gzip), c.p, stream.AcksQuorum, c.batch)
	}
	return at, err
}

// checkStored reads a run's first batch back. The leader may have taken it for a retry of an earlier run's batch, which
// has other records if the source has deleted some since.
func (c *partitionCopy) checkStored(ctx context.Context, offset int64) error {
	_, err := scan(ctx, c.to, c.p, offset, offset+int64(len(c.batch)), func(stored record.Record) error {
		sent := c.batch[stored.Offset-offset]
		if !bytes.Equal(stored.Value, sent.Value) || (stored.Key != nil && !bytes.Equal(stored.Key, sent.Key)) { // format 0 has no keys
			return errOvertaken
		}
		return nil
	})
	if hasCode(err, failure.Unauthorized) {
		return nil
	}
	return err
}
