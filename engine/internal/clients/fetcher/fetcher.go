// Package fetcher reads a partition through a transport's Fetch. It has the one loop that reads a range of offsets.
//
// An empty fetch does not mark the end of a log. Kafka sends one to a client that is over its quota and when tiered
// storage is slow, and so does a new leader whose high watermark is catching up. Offsets are therefore skipped only if
// the transport's NextOffset moves past them.
package fetcher

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// Request has the fields of stream.Fetch, and converts to it. Package stream imports this one.
type Request struct {
	Partition   topic.Partition
	Offset      int64
	MaxBytes    int
	MaxWait     time.Duration
	LeaderEpoch int32
	OffsetEpoch *int32

	SharedBuffers bool
}

// Response has the fields of stream.Fetched, and converts to it.
type Response struct {
	Records        []record.Record
	NextOffset     int64
	HighWatermark  int64
	LogStartOffset int64
	LeaderEpoch    int32
	TopicEpoch     int32
	TopicID        topic.ID
	Compression    record.Compression
	ProducerID     int64
}

// Func performs one fetch.
type Func func(context.Context, Request) (Response, error)

// Reader reads one partition. It is not safe for concurrent use.
type Reader struct {
	Fetch     Func
	Partition topic.Partition
	// SkipDeleted is called if retention or a deletion has removed the offsets [from, to) before they were read. If it is
	// nil or returns false, the read fails with failure.OutOfRange.
	SkipDeleted func(from, to int64) bool
	// SharedBuffers is that of each request.
	SharedBuffers bool

	identity Identity
}

// Read gives up when fetches have been empty for stallTimeout. It also makes minAttempts, in case its own process was
// the one that stalled.
const (
	stallTimeout = 30 * time.Second
	minAttempts  = 3
	minBackoff   = 20 * time.Millisecond
	maxBackoff   = time.Second
)

// Range iterates over the responses that together cover the offsets [start, end). It ends at end, or with an error of
// Read.
func (r *Reader) Range(ctx context.Context, start, end int64) iter.Seq2[Response, error] {
	return func(yield func(Response, error) bool) {
		for offset := start; offset < end; {
			f, err := r.Read(ctx, offset, end)
			if !yield(f, err) || err != nil {
				return
			}
			offset = f.NextOffset
		}
	}
}

// Read returns the next part of the offsets [offset, end), which the log is known to have reached. The response has no
// record at or after end, and its NextOffset is in (offset, end].
//
// Errors: failure.Unavailable if the fetches stay empty, and those of Poll.
func (r *Reader) Read(ctx context.Context, offset, end int64) (Response, error) {
	began := time.Now()
	for attempt, wait := 1, time.Duration(0); ; attempt++ {
		retryAt := time.Now().Add(wait)
		f, err := r.Poll(ctx, offset, wait)
		if err != nil {
			return f, err
		}
		if f.NextOffset > offset {
			return f.below(end), nil
		}
		if attempt >= minAttempts && time.Since(began) >= stallTimeout {
			return Response{}, &failure.Error{Code: failure.Unavailable, Message: fmt.Sprintf(
				"offsets %d to %d were not read: the leader returned nothing for %v; "+
					"check for a fetch quota, slow tiered storage or a truncated log, and try again", offset, end-1, stallTimeout)}
		}
		// A broker that holds records back may answer without waiting.
		_ = schedule.Sleep(ctx, time.Until(retryAt))
		wait = min(max(2*wait, minBackoff), maxBackoff)
	}
}

// Poll fetches once, waiting up to wait for a record. The response may be empty.
//
// Errors: ErrTopicRecreated, with the new topic's LogStartOffset in the response, and those of Fetch.
func (r *Reader) Poll(ctx context.Context, offset int64, wait time.Duration) (Response, error) {
	if err := ctx.Err(); err != nil {
		return Response{}, err
	}
	q := Request{Partition: r.Partition, Offset: offset, MaxWait: wait, SharedBuffers: r.SharedBuffers}
	f, err := r.identity.Fetch(ctx, r.Fetch, q)
	e, ok := errors.AsType[*failure.Error](err)
	if ok && e.Code == failure.OutOfRange && offset < e.LogStartOffset && r.SkipDeleted != nil && r.SkipDeleted(offset, e.LogStartOffset) {
		return Response{NextOffset: e.LogStartOffset, LogStartOffset: e.LogStartOffset}, nil
	}
	return f, err
}

// below returns the part of the response that precedes end.
func (f Response) below(end int64) Response {
	for len(f.Records) > 0 && f.Records[len(f.Records)-1].Offset >= end {
		f.Records = f.Records[:len(f.Records)-1]
	}
	f.NextOffset = min(f.NextOffset, end)
	return f
}
