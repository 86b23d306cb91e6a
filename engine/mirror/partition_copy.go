package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// batchRecords and batchBytes limit the size of each batch written to the target. A smaller max.message.bytes or
// segment.bytes on the target topic lowers the byte limit.
const (
	batchRecords = 1000
	batchBytes   = 512 << 10
)

// partitionCopy is the state of copying one partition.
type partitionCopy struct {
	task                *copyJob
	topic               *topicCopy
	from, to            stream.Transport
	p                   stream.Partition
	compacts            bool // the source topic is compacted, so its offsets may have gaps anywhere
	targetLogAppendTime bool // true if the target topic overwrites timestamps (LogAppendTime), as of the start of the copy
	ignoreTimestamps    bool // ignore timestamps when checking which source records the target already has

	// These fields describe the records that earlier runs of the copy wrote to the target.
	initialEnd int64 // the target's end offset before this run
	matched    bool  // true if an earlier run's records were found in both the source and the target
	archive    bool  // true if the target holds old records that the source has since deleted

	next            int64 // the source offset to continue from
	goal            int64 // the source offset at which the copy is complete: the source's high watermark
	targetEnd       int64 // the target's end offset once the pending batch is written
	pairs           []offsetPair
	deletions       missedDeletions
	started, failed bool
	wrote           bool // this run has stored a batch
	unnumbered      bool // the target refuses sequence numbers that follow its offsets; see copyProducerID
	reported        int  // the number of records passed to Options.Copied

	batch           []record.Record
	bytes, maxBytes int
	codec           record.Compression

	retentionCutoff int64 // the copy's start time minus the target topic's retention.ms, in Unix ms
	expired         int64 // number of copied records that are already older than the target topic's retention.ms
}

// offsetPair maps a source offset to the equivalent target offset.
type offsetPair struct{ source, target int64 }

// offsetPairInterval is how often, in records, a source-to-target offset mapping is saved for translating committed
// offsets.
const offsetPairInterval = 4096

// start copies the source records that the target partition lacks. The target topic must already be configured.
func (c *partitionCopy) start(ctx context.Context) error {
	c.maxBytes = batchBytes
	if treatsCopiesAsWrites(c.task.to) {
		for _, name := range []string{"max.message.bytes", "segment.bytes"} {
			// Keep batches about 10% below the topic's limit, to leave room for the batch header and for recompression.
			if limit, ok := c.topic.target.Number(name); ok {
				c.maxBytes = int(min(int64(c.maxBytes), limit-limit/10-128))
			}
		}
	}
	c.retentionCutoff = time.Now().UnixMilli() - retentionLimit(c.topic.target, "retention.ms")
	if err := c.setGoal(ctx); err != nil {
		return err
	}
	if err := c.findMissedDeletions(ctx); err != nil {
		return err
	}
	c.started = true
	return c.advance(ctx)
}

func (c *partitionCopy) setGoal(ctx context.Context) (err error) {
	c.goal, err = highWatermark(ctx, c.from, c.p)
	return err
}

// maxRestarts limits how often advance looks for the resume point again.
const maxRestarts = 3

// advance copies all currently readable source records. If a late batch of an earlier run has moved the end of the target,
// it resumes after that batch.
func (c *partitionCopy) advance(ctx context.Context) error {
	for restarts := 0; ; restarts++ {
		if err := c.copyReadable(ctx); !errors.Is(err, errOvertaken) || restarts == maxRestarts {
			return err
		}
		c.next, c.targetEnd, c.pairs, c.deletions = logStart, 0, nil, missedDeletions{}
		c.batch, c.bytes, c.expired = nil, 0, 0
		if err := c.resume(ctx); err != nil {
			return err
		}
		if err := c.findMissedDeletions(ctx); err != nil {
			return err
		}
	}
}

func (c *partitionCopy) copyReadable(ctx context.Context) error {
	first, err := c.from.Offset(ctx, c.p, stream.Earliest, noTime)
	if err != nil {
		return err
	}
	c.next, err = scanWithCodec(ctx, c.from, c.p, max(c.next, first), logEnd, func(r record.Record, codec record.Compression) error {
		if err := c.replayDeletions(ctx, r.Offset); err != nil {
			return err
		}
		c.deletions.observe(r)
		return c.addToBatch(ctx, r, codec)
	})
	if err == nil {
		err = c.replayDeletions(ctx, c.next)
	}
	if err != nil {
		return err
	}
	return c.flush(ctx)
}

// addToBatch adds a record to the batch, and first sends the batch if the record does not fit.
func (c *partitionCopy) addToBatch(ctx context.Context, r record.Record, codec record.Compression) error {
	size := r.Size() + 32 + 10*len(r.Headers)
	if len(c.batch) == batchRecords || c.bytes+size > c.maxBytes || codec != c.codec {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	if len(c.pairs) == 0 || c.targetEnd%offsetPairInterval == 0 {
		c.pairs = append(c.pairs, offsetPair{r.Offset, c.targetEnd})
	}
	if isExpired(r, c.retentionCutoff) {
		c.expired++
	}
	c.targetEnd++
	c.batch, c.bytes, c.codec = append(c.batch, r), c.bytes+size, codec
	return nil
}

// isExpired reports whether r is older than cutoff, in Unix milliseconds. Retention counts a record
// without a timestamp from its arrival.
func isExpired(r record.Record, cutoff int64) bool {
	return r.HasTimestamp() && r.Timestamp.UnixMilli() < cutoff
}

func (c *partitionCopy) flush(ctx context.Context) error {
	if len(c.batch) == 0 {
		return nil
	}
	now := time.Now()
	if from, _ := c.task.throttle.Take(now, c.bytes); from.After(now) {
		if err := schedule.Sleep(ctx, from.Sub(now)); err != nil {
			return err
		}
	}
	err := c.appendBatch(ctx, c.targetEnd-int64(len(c.batch)))
	switch {
	case hasCode(err, failure.TooLarge):
		return fmt.Errorf("the target rejected the %d-byte batch from source offset %d: %w; raise the topic's max.message.bytes in source and target",
			c.bytes, c.batch[0].Offset, err)
	case hasCode(err, failure.NotEnough):
		return fmt.Errorf("writing to the target cluster: %w; start its offline brokers, or lower the target topic's min.insync.replicas", err)
	case err != nil:
		return err
	}
	c.reportProgress(len(c.batch))
	c.batch, c.bytes = nil, 0
	return nil
}

func (c *partitionCopy) reportProgress(records int) {
	c.reported += records
	if copied := c.task.opt.Copied; copied != nil {
		copied(c.p.Topic, records)
	}
}

// reportRisks warns if copied records are already older than the target's retention, or if the target still has keys
// that the source has deleted.
func (c *partitionCopy) reportRisks() {
	if c.expired > 0 {
		c.task.warn("%s: %d copied records are already older than retention.ms=%s, so the target may delete them at any time; "+
			"to keep them, raise retention.ms in both logs", c.p, c.expired, c.topic.target["retention.ms"])
	}
	if n := len(c.deletions.keys); n > 0 {
		c.task.warn("%s: %v", c.p, staleKeysError(n))
	}
}
