package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"logbook/engine/failure"
	"logbook/engine/internal/browse"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

const (
	followWait     = 5 * time.Second // maximum wait of one fetch
	followInterval = time.Second     // how often to check for new partitions, or for a deleted topic to reappear
)

// partitionReader fetches and prints a range of offsets from one partition.
type partitionReader struct {
	*consumeCmd
	transport stream.Transport
	bounds    browse.Range // the partition's offset range when the command started
	start     int64
	stop      int64
	fetched   bool // a fetch has succeeded, so epoch and topicID are set
	epoch     int32
	topicID   topic.ID
}

// readPartitions reads the topics without a consumer group. It looks up every partition's end offset before it prints
// the first record.
func (c *consumeCmd) readPartitions(ctx context.Context, transport stream.Transport, topics []wire.Topic) error {
	var readers []*partitionReader
	for _, t := range topics {
		if c.partition >= len(t.Partitions) {
			return &wire.Error{Code: wire.UnknownPartition, Message: fmt.Sprintf("topic %q has partitions 0 to %d", t.Name, len(t.Partitions)-1)}
		}
		for id := range t.Partitions {
			if c.partition < 0 || id == c.partition {
				readers = append(readers, c.newReader(transport, t.Name, id))
			}
		}
	}
	if err := schedule.Each(len(readers), maxConcurrentRequests, func(i int) error { return readers[i].locate(ctx) }); err != nil {
		return err
	}
	if err := c.checkStarts(readers); err != nil {
		return err
	}
	c.fetchRecords = transport.Fetch
	if t, ok := transport.(stream.SessionTransport); ok && c.follow {
		// Fetch all partitions in one session, so that a long poll on an idle partition does not delay the others.
		session, err := t.OpenFetchSession()
		if err != nil {
			return err
		}
		defer session.Close()
		c.fetchRecords = session.Fetch
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, r := range readers {
		group.Go(func() error { return r.run(ctx) })
	}
	if c.follow && c.partition < 0 && (c.until == "" || c.end.Kind == "time") {
		for _, t := range topics {
			group.Go(func() error { return c.watchPartitions(ctx, transport, t, group) })
		}
	}
	return group.Wait()
}

func (c *consumeCmd) newReader(transport stream.Transport, name string, id int) *partitionReader {
	return &partitionReader{consumeCmd: c, transport: transport, bounds: browse.Range{Partition: stream.Partition{Topic: name, ID: id}}, stop: math.MaxInt64}
}

// checkStarts warns about partitions that do not contain the --from offset. It fails if that offset is beyond the end
// of every partition.
func (c *consumeCmd) checkStarts(readers []*partitionReader) error {
	var short, trimmed []wire.TopicPartition
	var longest int64
	for _, r := range readers {
		p := wire.TopicPartition{Topic: r.bounds.Partition.Topic, Partition: r.bounds.Partition.ID}
		if longest = max(longest, r.bounds.End); c.begin.Kind == "offset" && r.start > r.bounds.End {
			short = append(short, p)
		} else if r.start < r.bounds.Start {
			trimmed = append(trimmed, p)
		}
	}
	if len(short) == len(readers) {
		err := fmt.Errorf("offset %d is beyond the end of %s; the highest end offset is %d", c.begin.Offset, formatPartitions(short), longest)
		if meant := quantity.TimestampHint(c.begin.Offset); meant != "" {
			return &hintedError{err, exitFailed, "to begin at a time, write " + meant}
		}
		return err
	}
	if len(short) > 0 {
		c.notef("offset %d is beyond the end of %s", c.begin.Offset, formatPartitions(short))
	}
	if len(trimmed) > 0 {
		c.notef("offset %d was deleted from %s; starting at the oldest remaining record", c.begin.Offset, formatPartitions(trimmed))
	}
	return nil
}

// watchPartitions starts a reader for each partition that is added to the topic.
func (c *consumeCmd) watchPartitions(ctx context.Context, transport stream.Transport, t wire.Topic, group *errgroup.Group) error {
	for known := len(t.Partitions); c.timeLeft() > 0; {
		if err := sleep(ctx, min(followInterval, c.timeLeft())); err != nil {
			return err
		}
		now, err := transport.Topics(ctx, t.Name)
		// Start a reader for each new partition. A failed lookup is ignored here, because the existing readers report
		// lasting errors.
		for ; err == nil && known < now[0].Partitions; known++ {
			r := c.newReader(transport, t.Name, known)
			group.Go(func() error { return r.run(ctx) })
		}
	}
	return nil
}

// timeLeft returns how much longer to wait for new records.
func (c *consumeCmd) timeLeft() time.Duration {
	switch {
	case !c.follow:
		return 0
	case c.end.Kind == "time":
		return max(0, time.Until(c.end.At))
	}
	return math.MaxInt64
}

// inTimeWindow reports whether a record's timestamp is between --from and --until. Every record must be checked,
// because timestamps can be out of order in a log.
func (c *consumeCmd) inTimeWindow(r record.Record) bool {
	ms := r.Timestamp.UnixMilli()
	return (c.begin.Kind != "time" || ms >= c.begin.At.UnixMilli()) && (c.end.Kind != "time" || ms < c.end.At.UnixMilli())
}

func (r *partitionReader) locate(ctx context.Context) (err error) {
	// Read the high watermark before the last stable offset. In the other order, records appended between the two
	// requests would be mistaken for an open transaction.
	written, writtenErr := r.transport.Offset(ctx, r.bounds.Partition, stream.HighWatermark, time.Time{})
	if r.bounds, err = browse.Bounds(ctx, r.transport, r.bounds.Partition); err != nil {
		return err
	}
	if r.start, err = resolveOffset(ctx, r.transport, r.begin, r.bounds); err != nil {
		return err
	}
	if r.until != "" && r.end.Kind != "time" {
		r.stop, err = resolveOffset(ctx, r.transport, r.end, r.bounds)
	}
	if !r.follow && r.stop > r.bounds.End {
		if r.stop = r.bounds.End; writtenErr == nil && written > r.stop {
			r.notef("%v has an open transaction, so offsets %d to %d cannot be read yet; --follow waits for it", r.bounds.Partition, r.stop, written-1)
		}
	}
	return err
}

func (r *partitionReader) run(ctx context.Context) error {
	for offset := min(r.start, r.bounds.End); max(offset, r.start) < r.stop; {
		wait := min(followWait, r.timeLeft())
		f, err := r.fetch(ctx, offset, wait)
		if errors.Is(err, stream.ErrTopicRecreated) && r.follow {
			r.notef("%v was deleted and recreated; reading it from the start", r.bounds.Partition)
			offset, r.start = f.LogStartOffset, 0
			continue
		}
		if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange && !r.fetched && offset < e.LogStartOffset {
			offset = e.LogStartOffset
			continue
		}
		if err != nil {
			return fmt.Errorf("fetching from %v: %w", r.bounds.Partition, err)
		}
		if err := r.printAll(f.Records); err != nil {
			return err
		}
		if wait == 0 && r.follow {
			// The --until time has passed. Read up to the current high watermark, then stop following.
			r.stop = min(r.stop, f.HighWatermark)
		} else if wait == 0 && f.NextOffset <= offset {
			r.notef("%v cannot be read beyond offset %d yet; --follow waits for the rest", r.bounds.Partition, offset)
			return nil
		}
		offset = max(offset, f.NextOffset)
	}
	return nil
}

func (r *partitionReader) printAll(records []record.Record) error {
	for _, rec := range records {
		if rec.Offset >= r.start && rec.Offset < r.stop && r.inTimeWindow(rec) {
			if err := r.print(r.bounds.Partition.Topic, r.bounds.Partition.ID, toWire(rec)); err != nil {
				return err
			}
		}
	}
	return r.flush()
}

// fetch reads records starting at offset. If the topic was deleted and recreated since the previous fetch, it returns
// stream.ErrTopicRecreated and the new topic's log start offset.
func (r *partitionReader) fetch(ctx context.Context, offset int64, wait time.Duration) (stream.Fetched, error) {
	if !r.fetched {
		// Do not long-poll on the first fetch. Its response supplies the topic ID and leader epoch, which are needed to
		// detect that the topic was recreated.
		wait = 0
	}
	f, err := r.fetchWhenPresent(ctx, offset, wait)
	if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange {
		if probe, probeErr := r.fetchWhenPresent(ctx, e.LogStartOffset, 0); probeErr == nil && r.isFromNewTopic(probe) {
			f, err = probe, nil
		}
	}
	if err != nil {
		return f, err
	}
	if r.isFromNewTopic(f) {
		err = stream.ErrTopicRecreated
	}
	r.fetched, r.epoch, r.topicID = true, max(r.epoch, f.LeaderEpoch), f.TopicID
	return f, err
}

func (r *partitionReader) isFromNewTopic(f stream.Fetched) bool {
	return r.fetched && (f.TopicEpoch > r.epoch || f.TopicID != r.topicID && !slices.Contains([]topic.ID{f.TopicID, r.topicID}, topic.ID{}))
}

// fetchWhenPresent fetches records. With --follow, it waits up to --timeout for a deleted topic to be recreated. If
// the new topic lacks this partition, it waits indefinitely for it, unless the user selected that partition.
func (r *partitionReader) fetchWhenPresent(ctx context.Context, offset int64, wait time.Duration) (stream.Fetched, error) {
	for missing := time.Duration(0); ; missing += followInterval {
		f, err := r.fetchRecords(ctx, stream.Fetch{Partition: r.bounds.Partition, Offset: offset, MaxWait: wait})
		if hasCode(err, failure.UnknownPartition) && r.partition < 0 {
			missing = 0
		} else if !hasCode(err, failure.UnknownTopic) {
			return f, err
		}
		if r.timeLeft() == 0 || missing >= r.o.timeout {
			return f, err
		}
		if err := sleep(ctx, followInterval); err != nil {
			return f, err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
