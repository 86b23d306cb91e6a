package kafkaclient

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// These constants limit how long one fetch request waits at the broker for records. A broker serves a connection's
// requests in order, so the waits of concurrent fetches add up, even if their callers have given up. With n concurrent
// fetches, each therefore waits for at most max(fetchWait/n, minFetchWait).
const (
	fetchWait    = 500 * time.Millisecond
	minFetchWait = 5 * time.Millisecond
)

func (t *transport) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	// Try a fetch without waiting first. Long polls go over a separate connection, so that polls of idle partitions do
	// not delay a partition that has records.
	immediate := q
	immediate.MaxWait = 0
	if f, err := t.fetchWithRetry(ctx, immediate); err != nil || f.NextOffset > q.Offset || q.MaxWait <= 0 {
		return f, err
	}
	t.fetching.Add(1)
	defer t.fetching.Add(-1)
	for end := time.Now().Add(q.MaxWait); ; {
		q.MaxWait = max(0, min(max(fetchWait/time.Duration(t.fetching.Load()), minFetchWait), time.Until(end)))
		f, err := t.fetchWithRetry(ctx, q)
		if err != nil || len(f.Records) > 0 || f.NextOffset > q.Offset || !time.Now().Before(end) {
			return f, err
		}
	}
}

// newTopicDelay is the time allowed for a new topic's metadata to reach all brokers.
const newTopicDelay = time.Second

// fetchWithRetry performs one fetch, retrying after leader changes and network errors.
func (t *transport) fetchWithRetry(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	began := time.Now()
	patience := stall.StartCountdown(t.opt.Patience+q.MaxWait, nil)
	defer patience.Stop()
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		f, err := interruptible(ctx, func(ctx context.Context) (stream.Fetched, error) { return t.fetch(ctx, q) })
		e, ok := errors.AsType[*failure.Error](err)
		moved := ok && (e.Code == failure.Unavailable || e.Code == failure.UnknownTopic && time.Since(began) < newTopicDelay)
		ended := ctx.Err() != nil || errors.Is(err, stream.ErrClosed) || patience.Remaining() == 0
		if err == nil || !moved && ok || ended {
			return f, asOutage(ctx, err)
		}
		t.invalidateLeader(q.Partition)
		if err := schedule.Sleep(ctx, pause); err != nil {
			return f, err
		}
	}
}

// fetch performs one fetch. It repeats a request that the broker refused because of a quota. Concurrent fetches share
// the quota, so it returns an empty result only when none of them has been served for the retry timeout.
func (t *transport) fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	deadline, served := time.Now().Add(t.opt.Patience), t.fetchesServed.Load()
	for {
		f, err := t.requestFetch(ctx, q)
		if f.NextOffset > q.Offset {
			t.fetchesServed.Add(1)
		}
		if f.emptyBelowEnd && t.isTrailingGap(ctx, q, f.HighWatermark) {
			f.NextOffset = f.HighWatermark
		}
		if n := t.fetchesServed.Load(); n != served {
			deadline, served = time.Now().Add(t.opt.Patience), n
		}
		if f.retryAfter == 0 || time.Now().After(deadline) {
			return f.Fetched, err
		}
		if err := schedule.Sleep(ctx, f.retryAfter); err != nil {
			return f.Fetched, err
		}
	}
}

// fetchResult is the outcome of one Fetch request.
type fetchResult struct {
	stream.Fetched
	retryAfter    time.Duration // the throttle time, if the broker left the partition out because of a quota (KIP-219)
	emptyBelowEnd bool          // the response was not throttled, and yet has no batch below the last stable offset
}

func (t *transport) requestFetch(ctx context.Context, q stream.Fetch) (fetchResult, error) {
	out := fetchResult{NextOffset: q.Offset, LeaderEpoch: -1}
	l, err := t.findLeader(ctx, q.Partition)
	if err != nil {
		return out, err
	}
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(q.MaxWait.Milliseconds()), 1, int32(cmp.Or(q.MaxBytes, 1<<20))
	req.IsolationLevel = 1 // read_committed
	rt := kmsg.NewFetchRequestTopic()
	rt.Topic, rt.TopicID = q.Partition.Topic, l.topic
	rp := kmsg.NewFetchRequestTopicPartition()
	rp.Partition, rp.FetchOffset, rp.PartitionMaxBytes, rp.CurrentLeaderEpoch = int32(q.Partition.ID), q.Offset, req.MaxBytes, -1
	if q.OffsetEpoch == nil { // the response may have no batch to tell the epoch, so confirm the metadata's
		rp.CurrentLeaderEpoch = l.epoch
	}
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	c := t.c
	if q.MaxWait > 0 {
		if c, err = t.lazyClient(&t.polls); err != nil {
			return out, err
		}
	}
	out.TopicID = l.topic
	resp, err := c.Broker(int(l.broker)).Request(ctx, req)
	if err != nil {
		if e := convertError(err); !errors.Is(e, stream.ErrClosed) && ctx.Err() == nil {
			return out, &failure.Error{Code: failure.Unavailable, Message: fmt.Sprintf("cannot reach broker %d: %v", l.broker, err), Err: err}
		}
		return out, convertError(err)
	}
	r := resp.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return out, convertError(err)
	}
	if len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0 {
		out.retryAfter = time.Duration(max(0, r.ThrottleMillis)) * time.Millisecond
		return out, nil
	}
	got := &r.Topics[0].Partitions[0]
	out.HighWatermark, out.LogStartOffset = got.LastStableOffset, got.LogStartOffset
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		t.invalidateLeader(q.Partition)
		return out, t.addOffsetRange(ctx, q, convertError(err))
	}
	out.emptyBelowEnd = r.ThrottleMillis == 0 && len(got.RecordBatches) == 0 && q.Offset < got.LastStableOffset
	if err := decodePartition(got, q.Offset, &out.Fetched); err != nil {
		return out, err
	}
	if out.LeaderEpoch < 0 {
		out.LeaderEpoch = rp.CurrentLeaderEpoch
	}
	if err := t.checkTruncation(ctx, q, l, out.Fetched); err != nil {
		return fetchResult{NextOffset: q.Offset}, err
	}
	return out, nil
}

// addOffsetRange adds the log start and end offsets to an out-of-range error.
func (t *transport) addOffsetRange(ctx context.Context, q stream.Fetch, err error) error {
	e, ok := errors.AsType[*failure.Error](err)
	if !ok || e.Code != failure.OutOfRange {
		return err
	}
	first, ferr := t.Offset(ctx, q.Partition, stream.Earliest, time.Time{})
	next, nerr := t.Offset(ctx, q.Partition, stream.Latest, time.Time{})
	if ferr != nil || nerr != nil {
		return cmp.Or(ferr, nerr)
	}
	e.Offset, e.LogStartOffset, e.LogEndOffset = q.Offset, first, next
	where := "below the log start"
	if q.Offset > next {
		where = "after the log end"
	}
	e.Message = fmt.Sprintf("offset %d of %s is %s: the valid range is %d to %d", q.Offset, q.Partition, where, first, next)
	return err
}

// decodePartition decodes the fetched records at or after minOffset. Unlike franz-go's decoder, it preserves
// timestamps beyond the year 2262.
func decodePartition(got *kmsg.FetchResponseTopicPartition, minOffset int64, out *stream.Fetched) error {
	aborted := newAbortFilter(got.AbortedTransactions)
	data, err := decodeLegacyMessages(got, minOffset, out)
	if err != nil {
		return err
	}
	var it record.Iterator
	for len(data) > 0 {
		size, err := record.V2.FrameSize(data)
		if err != nil || size > len(data) {
			return nil // a response may end with a partial batch
		}
		f, err := record.V2.Parse(data[:size])
		if err != nil {
			return &failure.Error{Code: failure.Damaged, Message: fmt.Sprintf("the batch at offset %d cannot be read: %v", out.NextOffset, err), Err: err}
		}
		data = data[size:]
		hidden := aborted.shouldSkip(f)
		if f.NextOffset() <= minOffset {
			continue
		}
		out.NextOffset, out.LeaderEpoch = f.NextOffset(), max(out.LeaderEpoch, f.LeaderEpoch)
		if f.Attributes.Control() || hidden {
			continue
		}
		out.Compression = cmp.Or(f.Attributes.Compression(), out.Compression)
		if len(out.Records) == 0 {
			out.ProducerID = f.ProducerID
		} else if f.Count > 0 && f.ProducerID != out.ProducerID {
			out.ProducerID = -1
		}
		for it.Reset(f); it.Next(); {
			if r := it.Record(); r.Offset >= minOffset {
				out.Records = append(out.Records, r.Clone())
			}
		}
		if err := it.Err(); err != nil {
			return &failure.Error{Code: failure.Damaged, Message: err.Error(), Err: err}
		}
	}
	return nil
}

// decodeLegacyMessages decodes the v0 and v1 messages at the start of a fetch response and returns the remaining
// bytes. An upgraded Kafka cluster still serves old messages in their original format.
func decodeLegacyMessages(got *kmsg.FetchResponseTopicPartition, minOffset int64, out *stream.Fetched) (rest []byte, err error) {
	rest = got.RecordBatches
	for len(rest) > 16 && rest[16] < 2 {
		size := int64(binary.BigEndian.Uint32(rest[8:])) + 12
		if size > int64(len(rest)) {
			rest = nil // a response may end with a partial message
			break
		}
		rest = rest[size:]
	}
	old := *got
	old.RecordBatches = got.RecordBatches[:len(got.RecordBatches)-len(rest)]
	if len(old.RecordBatches) == 0 {
		return rest, nil
	}
	read, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: minOffset, Partition: got.Partition}, &old, kgo.DefaultDecompressor(), nil)
	if read.Err != nil {
		return nil, &failure.Error{
			Code: failure.Damaged, Message: fmt.Sprintf("cannot decode the v0 or v1 messages at offset %d: %v", minOffset, read.Err), Err: read.Err,
		}
	}
	for _, r := range read.Records {
		one := record.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
		if r.Timestamp.UnixMilli() < 0 { // format v0 has no timestamps
			one.Timestamp = time.UnixMilli(0)
		}
		out.Records = append(out.Records, one.Clone())
	}
	out.NextOffset = max(out.NextOffset, next)
	return rest, nil
}

// abortFilter identifies the batches of aborted transactions.
type abortFilter struct {
	upcoming []kmsg.FetchResponseTopicPartitionAbortedTransaction // sorted by first offset
	active   map[int64]bool
}

func newAbortFilter(all []kmsg.FetchResponseTopicPartitionAbortedTransaction) *abortFilter {
	slices.SortFunc(all, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	return &abortFilter{upcoming: all, active: map[int64]bool{}}
}

// shouldSkip reports whether f is an aborted batch or a transaction marker. It must be called in offset order.
func (a *abortFilter) shouldSkip(f record.Frame) bool {
	for len(a.upcoming) > 0 && a.upcoming[0].FirstOffset <= f.LastOffset {
		a.active[a.upcoming[0].ProducerID] = true
		a.upcoming = a.upcoming[1:]
	}
	if f.Attributes.Control() && f.Attributes.Transactional() { // the marker ends the transaction
		delete(a.active, f.ProducerID)
		return true
	}
	return f.Attributes.Transactional() && a.active[f.ProducerID]
}

func (t *transport) Offset(ctx context.Context, p stream.Partition, where stream.Where, at time.Time) (int64, error) {
	return retry(ctx, t, func(ctx context.Context) (int64, error) { return t.offset(ctx, p, where, at) })
}

func (t *transport) offset(ctx context.Context, p stream.Partition, where stream.Where, at time.Time) (int64, error) {
	switch where {
	case stream.Earliest:
		return t.listOffset(ctx, p, -2, 0)
	case stream.Latest:
		return t.listOffset(ctx, p, -1, 1)
	case stream.HighWatermark:
		return t.listOffset(ctx, p, -1, 0)
	case stream.AtTime:
		offset, err := t.listOffset(ctx, p, max(0, at.UnixMilli()), 0) // clamp to 0, because ListOffsets gives negative timestamps special meanings
		if err == nil && offset < 0 {
			return t.listOffset(ctx, p, -1, 0)
		}
		return offset, err
	}
	return 0, badRequest(fmt.Sprintf("unknown offset kind %q", where))
}

// listOffset sends a ListOffsets request for one partition. It avoids franz-go's admin client (kadm), which queries
// the whole topic.
func (t *transport) listOffset(ctx context.Context, p stream.Partition, at int64, isolation int8) (int64, error) {
	for again := false; ; again = true {
		l, err := t.findLeader(ctx, p)
		if err != nil {
			return 0, err
		}
		q := kmsg.NewPtrListOffsetsRequest()
		q.IsolationLevel = isolation
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = int32(p.ID), at
		q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{rp}})
		resp, err := t.c.Broker(int(l.broker)).Request(ctx, q)
		if err == nil {
			r := resp.(*kmsg.ListOffsetsResponse)
			if len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0 {
				return 0, badRequest(fmt.Sprintf("the ListOffsets response omits partition %s", p))
			}
			got := r.Topics[0].Partitions[0]
			if err = kerr.ErrorForCode(got.ErrorCode); err == nil {
				return got.Offset, nil
			}
		}
		t.invalidateLeader(p)
		if again || ctx.Err() != nil {
			return 0, convertError(err)
		}
	}
}

func (t *transport) DeleteRecords(ctx context.Context, p stream.Partition, below int64) (int64, error) {
	return retry(ctx, t, func(ctx context.Context) (int64, error) { return t.deleteRecords(ctx, p, below) })
}

func (t *transport) deleteRecords(ctx context.Context, p stream.Partition, below int64) (int64, error) {
	// Kafka's error does not tell a missing partition from a missing topic.
	if _, err := t.findLeader(ctx, p); hasCode(err, failure.UnknownPartition) {
		return 0, err
	}

	var q kadm.Offsets
	q.AddOffset(p.Topic, int32(p.ID), max(below, 0), -1) // Kafka reads the offset -1 as the high watermark
	r, err := t.admin.DeleteRecords(ctx, q)
	if err != nil {
		return 0, convertError(err)
	}
	one, ok := r.Lookup(p.Topic, int32(p.ID))
	switch {
	case !ok:
		return 0, &failure.Error{Code: failure.UnknownPartition, Message: fmt.Sprintf("partition %s does not exist", p)}
	case errors.Is(one.Err, kerr.PolicyViolation): // the response has no field for the reason
		return 0, withDetail(one.Err, "a topic with cleanup.policy=compact cannot be trimmed; write tombstones instead")
	case one.Err != nil:
		return 0, t.addOffsetRange(ctx, stream.Fetch{Partition: p, Offset: below}, convertError(one.Err))
	}
	return one.LowWatermark, nil
}
