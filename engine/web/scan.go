package web

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

const (
	scanTime    = 3 * time.Second // time budget, after which a scan returns what it has, and the client continues it
	maxProblems = 50_000          // a scan also returns once it holds this many records that it could not read
	maxScans    = 8               // limit on concurrent scans
)

// openRegistry returns the decoder for the operator's schema registry, or nil if there is none. No request can name another.
func openRegistry(address string) (query.Decoder, error) {
	switch {
	case address == "":
		return nil, nil
	case query.OpenRegistry == nil:
		return nil, errors.New("this program does not import package schema")
	}
	return query.OpenRegistry(address)
}

// scan is the query.Scan of one request. Package query selects the records, as it does for logbook
// consume; a scan adds only the cursor that links one request to the next.
type scan struct {
	query.Scan
	topic *metadata.Topic
	time  *time.Time // the search's time, if it starts from one

	recreated bool     // the cursor was from an earlier topic with this name
	skipped   []string // notes on why the scan does not start where it was asked to
}

// newScan checks a search, and prepares to read from its cursor or start position. A complete scan
// waits for an open transaction or fails, where another stops before it.
func (a *api) newScan(
	ctx context.Context, c *client.Client, search Search, decoder query.Decoder, complete bool,
) (*scan, error) {
	t, err := a.readableTopic(ctx, c, search.Topic)
	if err != nil {
		return nil, err
	}
	partitions, err := search.partitions(len(t.Partitions))
	if err != nil {
		return nil, err
	}
	at, err := parseCursor(search.At)
	if err != nil {
		return nil, err
	}
	q, err := search.query(at)
	if err != nil {
		return nil, err
	}
	q.Decoder = decoder

	s := &scan{topic: t}
	s.Transport = scanTransport{c.Stream().Transport(), a, t.Epoch}
	if complete {
		s.Transport = browse.Complete(s.Transport, transactionWait, nil)
	}
	s.Matcher, s.Backward = query.NewMatcher(q), search.isBackward()
	if q.From.Kind == "time" {
		s.time = &q.From.At
	} else if q.Until.Kind == "time" {
		s.time = &q.Until.At
	}

	if q.From.Kind == "last" || q.Until.Kind == "last" { // finding this position is a search too
		if err := a.scans.acquire(ctx); err != nil {
			return nil, err
		}
		defer a.scans.release()
	}
	if s.Spans, err = s.Matcher.Locate(ctx, s.Transport, partitions); err != nil {
		return nil, err
	}
	if err := s.resume(at); err != nil {
		return nil, err
	}
	s.noteDeleted()
	return s, nil
}

// readableTopic returns a topic if the caller may read its records.
func (a *api) readableTopic(ctx context.Context, c *client.Client, name string) (*metadata.Topic, error) {
	if err := a.authorize(ctx, "fetch", wire.Fetch{Topic: name}); err != nil {
		return nil, err
	}
	if service.IsInternal(name) {
		return nil, huma.Error400BadRequest(fmt.Sprintf("cannot read internal topic %q", name))
	}
	return a.lookUpTopic(ctx, c, name)
}

// resume moves the spans to a cursor. A partition that the cursor lacks was added since, and is
// read in full.
func (s *scan) resume(at cursor) error {
	if at.topic != nil && *at.topic != s.topic.ID {
		const message = "the topic was deleted and recreated"
		if s.Backward {
			return huma.Error409Conflict(message + " since the previous page; search again")
		}
		s.recreated = true
		s.skipped = append(s.skipped, message+"; reading it from the start")
		return nil
	}

	for i := range s.Spans {
		span := &s.Spans[i]
		offset, ok := at.offsets[span.Bounds.Partition.ID]
		switch {
		case !ok:
		case s.Backward:
			span.Stop = offset
		case offset > span.HighWatermark:
			span.Start = span.Bounds.End
			s.skipped = append(s.skipped, fmt.Sprintf(
				"%v now ends at offset %d, although it was read up to %d; reading on from its end",
				span.Bounds.Partition, span.HighWatermark, offset))
		default:
			span.Start = offset
		}
	}
	return nil
}

// noteDeleted names the partitions whose start has moved past the scan's.
func (s *scan) noteDeleted() {
	var names []string
	for _, span := range s.Spans {
		if span.Start < span.Bounds.Start {
			names = append(names, span.Bounds.Partition.String())
		}
	}

	if len(names) > 0 {
		s.skipped = append(s.skipped, fmt.Sprintf(
			"the oldest records of %s were deleted before they could be read", strings.Join(names, ", ")))
	}
}

// notes explains what may be missing from the records that the scan has returned.
func (s *scan) notes(ctx context.Context) []string {
	return append(s.skipped, s.Notes(ctx)...)
}

// cursor returns the position from which a later scan continues this one.
func (s *scan) cursor() cursor {
	at := cursor{offsets: map[int]int64{}, topic: &s.topic.ID, time: s.time}
	for i, offset := range s.Positions() {
		at.offsets[s.Spans[i].Bounds.Partition.ID] = offset
	}
	return at
}

// end returns the sum of the high watermarks when the scan began.
func (s *scan) end() (sum int64) {
	for _, span := range s.Spans {
		sum += span.HighWatermark
	}
	return sum
}

// settle counts the records that could not be read, up to the position from which the next page continues.
func (s *scan) settle() (problems int) {
	next := s.cursor().offsets
	return s.Matcher.Settle(func(partition int, offset int64) bool { return (offset < next[partition]) != s.Backward })
}

// scanTransport reads one topic for an HTTP caller.
type scanTransport struct {
	stream.Transport
	api   *api
	epoch int32 // the topic's first leader epoch
}

// Fetch reads only from the topic that the cursor names, and not from an earlier or later one with
// its name, which the leader has if its metadata differs from this broker's.
func (t scanTransport) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	q.LeaderEpoch = max(q.LeaderEpoch, t.epoch)
	f, err := t.Transport.Fetch(ctx, q)
	if err == nil && f.TopicEpoch > t.epoch {
		return stream.Fetched{}, stream.ErrTopicRecreated
	}
	return f, err
}

// OldestTransaction hides the transactional IDs that the HTTP caller may not describe. The brokers
// check the ACLs too, but cannot see the caller's IP address.
func (t scanTransport) OldestTransaction(ctx context.Context, p stream.Partition) (*stream.OpenTransaction, error) {
	end, err := browse.FindEnd(ctx, t.Transport, p)
	if open := end.Transaction; open != nil && !t.api.isAllowed(callerOf(ctx), metadata.Describe, metadata.TransactionResource, open.TransactionalID) {
		return &stream.OpenTransaction{ProducerID: open.ProducerID}, nil
	}
	return end.Transaction, err
}
