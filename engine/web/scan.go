package web

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/browse"
	"logbook/engine/internal/quantity"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// scan merges a topic's partitions by record timestamp, reading forward or backward from a position.
//
// A log can only be read forward, so a backward scan fetches successively earlier windows of offsets and reverses each.
type scan struct {
	c       *client.Client
	topic   string
	newest  bool
	limit   int
	matches func(*wire.Record) bool // nil matches every record
	parts   []*partitionScan
	scanned int64
}

// partitionScan is a scan's progress in one partition.
type partitionScan struct {
	id         int
	start, end int64 // the partition's offset range
	at         int64 // a forward scan continues at this offset, and a backward scan just below it
	window     int64 // number of offsets that the next step of a backward scan reads
	found      []shown
}

const (
	scanTime    = 3 * time.Second // time budget, after which a scan returns partial results
	windowBytes = 2 << 20         // target number of bytes read in one step of a backward scan
	fetchBytes  = 1 << 20
	maxWindow   = 100_000
)

func (s *scan) exhausted(p *partitionScan) bool {
	if s.newest {
		return p.at <= p.start
	}
	return p.at >= p.end
}

// hasMore reports whether any records remain to be scanned or returned.
func (s *scan) hasMore() bool {
	return slices.ContainsFunc(s.parts, func(p *partitionScan) bool { return len(p.found) > 0 || !s.exhausted(p) })
}

// cursor returns the position from which a later scan can resume.
func (s *scan) cursor() string {
	var out []string
	for _, p := range s.parts {
		at := p.at
		if len(p.found) > 0 {
			if at = p.found[0].Offset; s.newest {
				at++
			}
		}
		out = append(out, strconv.Itoa(p.id)+":"+strconv.FormatInt(at, 10))
	}
	return strings.Join(out, ",")
}

// seek sets the start position in each partition from the query.
func (s *scan) seek(ctx context.Context, q *recordsQuery) (err error) {
	var cursor map[int]int64
	if q.At != "" {
		if cursor, err = parseCursor(q.At); err != nil {
			return err
		}
	}
	from := strings.TrimSpace(q.From)
	if from == "" {
		from = map[bool]string{true: "latest", false: "earliest"}[s.newest]
	}
	at, err := parsePosition(from)
	if err != nil {
		return err
	}
	for _, p := range s.parts {
		if p.start, err = s.c.Earliest(ctx, s.topic, p.id); err != nil {
			return err
		}
		if p.end, err = s.c.Latest(ctx, s.topic, p.id); err != nil {
			return err
		}
		p.window = int64(max(8, min(s.limit, 2*s.limit/len(s.parts))))
		offset, ok := cursor[p.id]
		if !ok {
			if offset, err = resolveOffset(ctx, s.c, at, s.topic, p.id, p.start, p.end); err != nil {
				return err
			}
			if s.newest && at.Kind == "offset" && offset < p.end {
				offset++ // a backward scan starts below this offset, so add 1 to include the requested record
			}
		}
		if offset > p.end && !s.newest && ok {
			offset = p.start // a cursor beyond the log end means that the topic was recreated, so start over
		}
		p.at = min(max(offset, p.start), p.end)
	}
	return nil
}

// run reads until there are enough records, or none are left, or time is up.
func (s *scan) run(ctx context.Context) ([]shown, error) {
	var out []shown
	read, until := false, time.Now().Add(scanTime)
	for len(out) < s.limit {
		var first *partitionScan
		for _, p := range s.parts {
			for len(p.found) == 0 && !s.exhausted(p) && (!read || time.Now().Before(until)) {
				read = true
				if err := s.fill(ctx, p); err != nil {
					return nil, err
				}
			}
			if len(p.found) > 0 && (first == nil || s.before(p.found[0], first.found[0])) {
				first = p
			}
		}
		if first == nil {
			break
		}
		out = append(out, first.found[0])
		first.found = first.found[1:]
	}
	return out, nil
}

func (s *scan) before(a, b shown) bool {
	if s.newest {
		return a.Timestamp > b.Timestamp
	}
	return a.Timestamp < b.Timestamp
}

// fill fetches more records from a partition, and adds those that match the search to p.found.
func (s *scan) fill(ctx context.Context, p *partitionScan) error {
	if s.newest {
		return s.fillBackward(ctx, p)
	}
	r, err := s.fetch(ctx, p, p.at)
	if err != nil {
		return err
	}
	p.end = r.HighWatermark
	for i := range r.Records {
		s.scanned++
		p.at = r.Records[i].Offset + 1
		if s.addIfMatch(p, &r.Records[i]); len(p.found) == s.limit {
			return nil
		}
	}
	if len(r.Records) == 0 && r.NextOffset <= p.at {
		p.end = p.at // nothing more is readable yet, for example behind an open transaction
	}
	p.at = max(p.at, r.NextOffset)
	return nil
}

// fillBackward fetches the records just before the scan position, and stores those that match in p.found, newest
// first.
func (s *scan) fillBackward(ctx context.Context, p *partitionScan) error {
	low, size := max(p.start, p.at-p.window), int64(0)
	from, dropped := low, false
	for from < p.at {
		r, err := s.fetch(ctx, p, from)
		if err != nil {
			return err
		}
		for i := range r.Records {
			if r.Records[i].Offset >= p.at {
				break
			}
			s.scanned++
			size += int64(len(r.Records[i].Value) + len(r.Records[i].Key))
			s.addIfMatch(p, &r.Records[i])
			if len(p.found) > s.limit {
				p.found, dropped = p.found[1:], true
			}
		}
		if r.NextOffset <= from {
			break
		}
		from = r.NextOffset
	}
	slices.Reverse(p.found)
	if read := p.at - low; size > 0 {
		p.window = min(4*p.window, maxWindow, max(1, read*windowBytes/size))
	} else {
		p.window = min(4*p.window, maxWindow)
	}
	if p.at = low; dropped {
		p.at = p.found[len(p.found)-1].Offset
	}
	return nil
}

func (s *scan) addIfMatch(p *partitionScan, r *wire.Record) {
	if s.matches == nil || s.matches(r) {
		p.found = append(p.found, shownOf(p.id, *r, previewBytes))
	}
}

// fetch reads from an offset. If the offset is out of range, it updates the bounds and returns no records.
func (s *scan) fetch(ctx context.Context, p *partitionScan, from int64) (wire.FetchReply, error) {
	r, err := s.c.Fetch(ctx, s.topic, p.id, from, fetchBytes, 0)
	if we, ok := errors.AsType[*wire.Error](err); ok && we.Code == wire.OutOfRange {
		p.start, p.end = we.LogStartOffset, we.LogEndOffset
		return wire.FetchReply{NextOffset: max(from, p.start), HighWatermark: p.end}, nil
	}
	return r, err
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
	switch p.Kind {
	case "earliest":
		return start, nil
	case "latest":
		return end, nil
	case "time":
		return c.OffsetAt(ctx, topic, partition, p.At)
	case "last":
		if p.Offset > maxCountedRecords || p.Offset >= end-start {
			return max(start, end-min(p.Offset, end)), nil
		}
		bounds := browse.Range{Partition: stream.Partition{Topic: topic, ID: partition}, Start: start, End: end}
		last, err := bounds.Last(ctx, c.Stream().Transport(), p.Offset, nil)
		return last.Start, err
	}
	return p.Offset, nil
}
