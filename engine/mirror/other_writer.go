package mirror

import (
	"context"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// A target's record that the source lacks may be one that the source has deleted since it was
// copied, or one that a client wrote to the target. Only copyProducerID tells them apart. The
// difference matters most in a compacted topic, where copying on would overwrite and delete the
// client's keys.

func (c *partitionCopy) otherWriterError(offset int64) error {
	const reason = "the target has records that no copy has marked as its own, " +
		"so another producer may have written them"
	return &ConflictError{Partition: c.p, Offset: offset, Reason: reason}
}

// scanOwnRecords calls visit for each of the target's records from offset on. It fails if a batch
// without copyProducerID follows one that has it. If mayStartUnmarked is false, it fails for any such
// batch. Copies by release 1.3 and earlier marked none.
func (c *partitionCopy) scanOwnRecords(
	ctx context.Context, offset int64, mayStartUnmarked bool, visit func(record.Record),
) error {
	end, err := c.to.Offset(ctx, c.p, stream.Latest, noTime)
	if err != nil {
		return err
	}

	maxBytes := 1 // the first batch is fetched alone, to learn its producer
	fetch := func(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
		q.MaxBytes = maxBytes
		return c.to.Fetch(ctx, q)
	}
	reader := browse.NewReader(fetch, c.p)
	reader.SkipDeleted = func(_, _ int64) bool { return true }

	for f, err := range reader.Range(ctx, offset, end) {
		switch {
		case err != nil:
			return err
		case len(f.Records) == 0:
			continue
		case f.ProducerID == copyProducerID:
			mayStartUnmarked = false
		case !mayStartUnmarked:
			return c.otherWriterError(f.Records[0].Offset)
		}

		maxBytes = 0
		for _, r := range f.Records {
			visit(r)
		}
	}
	return nil
}

// checkTargetEnd fails if the target has grown beyond offset, where the next batch belongs.
func (c *partitionCopy) checkTargetEnd(ctx context.Context, offset int64) error {
	end, err := highWatermark(ctx, c.to, c.p)
	switch {
	case err != nil || end <= offset:
		return err
	case !c.wrote:
		return errOvertaken
	}
	return c.otherWriterError(offset)
}
