package web

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/browse"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/query"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/stream"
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

// newScan prepares to read one page of the partitions, from the request's cursor or start position.
func newScan(ctx context.Context, c *client.Client, q *recordsQuery, partitions []stream.Partition, decoder query.Decoder) (*query.Scan, error) {
	filter, err := q.filter()
	if err != nil {
		return nil, err
	}
	filter.Decoder = decoder
	s := &query.Scan{Transport: c.Stream().Transport(), Matcher: query.NewMatcher(filter), Backward: q.Order != "oldest", Limit: q.Limit}
	s.Matcher.Paged = true
	var cursor map[int]int64
	if q.At != "" {
		if cursor, err = parseCursor(q.At); err != nil {
			return nil, err
		}
	}
	var from quantity.Position
	if text := strings.TrimSpace(q.From); text != "" {
		if from, err = parsePosition(text); err != nil {
			return nil, err
		}
	}
	if s.Spans, err = s.Matcher.Locate(ctx, s.Transport, partitions); err != nil {
		return nil, err
	}
	for i := range s.Spans {
		span := &s.Spans[i]
		offset, resumed := cursor[span.Bounds.Partition.ID]
		switch {
		case resumed && !s.Backward && offset > span.HighWatermark:
			continue // a cursor beyond the log end means that the topic was recreated, so start over
		case resumed:
		case from.Kind == "" || (s.Backward && from.Kind == "latest"):
			continue
		default:
			if offset, err = resolveOffset(ctx, c, from, q.Topic, span.Bounds.Partition.ID, span.Bounds.Start, span.Bounds.End); err != nil {
				return nil, err
			}
			if s.Backward && from.Kind == "offset" {
				offset = min(offset, span.HighWatermark) + 1 // Stop is exclusive, but the requested record is included
			}
		}
		if s.Backward {
			span.Stop = offset
		} else {
			span.Start = offset
		}
	}
	return s, nil
}

// runScan reads until the page is full, or no records are left, or time is up. It first waits if maxScans scans are
// already running.
func (a *api) runScan(ctx context.Context, s *query.Scan, export bool) ([]shown, error) {
	select {
	case a.scans <- struct{}{}:
		defer func() { <-a.scans }()
	case <-time.After(2 * scanTime):
		return nil, huma.Error429TooManyRequests(fmt.Sprintf("the limit of %d concurrent searches is reached; try again", maxScans))
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	out, until := []shown{}, time.Now().Add(scanTime)
	s.Pause = func() bool { return time.Now().After(until) || s.Matcher.Pending() > maxProblems }
	for len(out) < s.Limit {
		r, err := s.Next(ctx)
		if errors.Is(err, query.ErrPaused) || (r == nil && err == nil) {
			break
		}
		if err != nil {
			return nil, err
		}
		out = append(out, shownOf(r, s.Matcher.Fields, previewBytes, export))
	}
	return out, nil
}

// settle counts the records that could not be read, up to the position from which the next page continues.
func settle(s *query.Scan) (problems int) {
	next := map[int]int64{}
	for i, offset := range s.Positions() {
		next[s.Spans[i].Bounds.Partition.ID] = offset
	}
	return s.Matcher.Settle(func(partition int, offset int64) bool { return (offset < next[partition]) != s.Backward })
}

// callerTransport hides the transactional IDs that the HTTP caller may not describe. The brokers check the ACLs too, but
// cannot see the caller's IP address.
type callerTransport struct {
	stream.Transport
	api *api
}

func (t callerTransport) OldestTransaction(ctx context.Context, p stream.Partition) (*service.OpenTransaction, error) {
	end, err := browse.FindEnd(ctx, t.Transport, p)
	if open := end.Transaction; open != nil && !t.api.isAllowed(callerOf(ctx), metadata.Describe, metadata.TransactionResource, open.TransactionalID) {
		return &service.OpenTransaction{ProducerID: open.ProducerID}, nil
	}
	return end.Transaction, err
}

// formatCursor returns the position from which a later scan continues s.
func formatCursor(s *query.Scan) string {
	var out []string
	for i, offset := range s.Positions() {
		out = append(out, strconv.Itoa(s.Spans[i].Bounds.Partition.ID)+":"+strconv.FormatInt(offset, 10))
	}
	return strings.Join(out, ",")
}

// parseCursor parses the partition:offset list that formatCursor returns.
func parseCursor(s string) (map[int]int64, error) {
	out := map[int]int64{}
	for part := range strings.SplitSeq(s, ",") {
		id, at, ok := strings.Cut(part, ":")
		p, err := strconv.Atoi(id)
		offset, err2 := strconv.ParseInt(at, 10, 64)
		if _, twice := out[p]; !ok || err != nil || err2 != nil || offset < 0 || twice {
			return nil, huma.Error400BadRequest(fmt.Sprintf("invalid cursor %q; at must be the next field of an earlier response", s))
		}
		out[p] = offset
	}
	return out, nil
}

// lostPlus matches a time zone offset whose unescaped + was decoded as a space.
var lostPlus = regexp.MustCompile(`(:\d\d(?:\.\d+)?) (\d\d:?\d\d)$`)

// parsePosition parses a log position in a query parameter.
func parsePosition(s string) (quantity.Position, error) {
	p, err := quantity.ParsePosition(lostPlus.ReplaceAllString(s, "$1+$2"), time.Now())
	if err != nil {
		return p, huma.Error400BadRequest(err.Error())
	}
	return p, nil
}

// maxCountedRecords limits the cost of a query for the last N records. Offsets can have gaps, so finding exactly N
// records requires reading them. For N above this limit, the scan simply starts at the end offset minus N.
const maxCountedRecords = 10_000

// resolveOffset converts a position that the user gave, such as "earliest" or a time, to an offset in a partition with
// the range [start, end).
func resolveOffset(ctx context.Context, c *client.Client, p quantity.Position, topic string, partition int, start, end int64) (int64, error) {
	if p.Kind == "last" && (p.Offset > maxCountedRecords || p.Offset >= end-start) {
		return max(start, end-min(p.Offset, end)), nil
	}
	bounds := browse.Range{Partition: stream.Partition{Topic: topic, ID: partition}, Start: start, End: end}
	return query.Resolve(ctx, c.Stream().Transport(), p, bounds)
}
