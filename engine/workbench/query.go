package workbench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
	"logbook/engine/internal/quantity"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Query selects committed records. A record must meet every condition that is set, so the zero value selects all.
//
// A column is partition, offset, timestamp, key, value, headers or decode_error; headers.NAME; or the path of a field
// in a JSON value, such as customer.id or items.0.sku. A path without an index, such as items.sku, covers every element
// of an array. key.PATH is a field of the key, and value.key is a field that is named like a column.
type Query struct {
	// Limit is the number of rows. In a table, 0 means 10, and the maximum is 1,000. In Records and Export, 0 means all.
	Limit      int
	Last       bool  // take the last Limit records instead of the first; a Limit of 0 then means 10
	Partitions []int // empty means all
	// Where is a filter. It sees decoded keys and values, and may be called twice for the same
	// record. Clone a record to keep it without the rest of its fetch response.
	Where func(record.Record) bool

	// From and Until bound each partition; Until is exclusive. Each is an offset, a time ("2001-01-31 12:00" is in UTC), an
	// age ("90m") or a number of records before the end ("-5").
	From, Until string
	// MaxLateness is how far timestamps can be out of order within a partition. If it is set, the query stops that long
	// after an Until time. Otherwise it checks the timestamps up to the end of the partition.
	MaxLateness time.Duration
	// Group starts each partition at this consumer group's committed offset, instead of at From.
	Group string

	Key    string            // the key, as a table shows it
	Text   string            // text in the key, the value or a header, ignoring case
	Fields map[string]string // the values of columns, such as {"payment.status": "failed"}

	// Columns chooses what a table or an export contains. By default it is everything.
	Columns []string
	// Decoder converts keys and values to JSON. Package schema has one for Avro and Protobuf.
	Decoder Decoder
}

// Decoder converts a record's key or value to JSON. Its methods return nil for data that is not in their format.
//
// An error with the code failure.Unavailable ends the query. After any other error, the data is shown in hex, with the
// error in the column decode_error.
type Decoder interface {
	DecodeKey(ctx context.Context, r record.Record) ([]byte, error)
	DecodeValue(ctx context.Context, r record.Record) ([]byte, error)
}

// noun names what the query selects, for captions.
func (q Query) noun() string {
	if q.Where != nil || len(q.Partitions) > 0 || len(q.Fields) > 0 || cmp.Or(q.From, q.Until, q.Group, q.Key, q.Text) != "" {
		return "matching record"
	}
	return "record"
}

func (q Query) parse(now time.Time) (out query.Query, err error) {
	out = query.Query{MaxLateness: q.MaxLateness, Key: q.Key, Text: q.Text, Where: q.Where, Decoder: q.Decoder}
	if out.From, err = parsePosition(q.From, now); err != nil {
		return out, fmt.Errorf("invalid From: %w", err)
	}
	if out.Until, err = parsePosition(q.Until, now); err != nil {
		return out, fmt.Errorf("invalid Until: %w", err)
	}
	switch {
	case q.Group != "" && q.From != "":
		return out, errors.New("the query has both Group and From; set only one start")
	case q.MaxLateness < 0:
		return out, fmt.Errorf("invalid MaxLateness %v: it cannot be negative", q.MaxLateness)
	case out.From.Kind == out.Until.Kind && (out.Until.At.Before(out.From.At) || (out.From.Kind == "offset" && out.Until.Offset < out.From.Offset)):
		return out, fmt.Errorf("the query's Until, %q, is before its From, %q", q.Until, q.From)
	}
	for _, name := range slices.Sorted(maps.Keys(q.Fields)) {
		columns, err := query.ParseColumns(name)
		if err != nil {
			return out, err
		}
		out.Fields = append(out.Fields, query.Condition{Column: columns[0], Equals: q.Fields[name]})
	}
	return out, nil
}

// parsePosition takes a time without a zone as UTC, so that a timestamp can be copied from a table.
func parsePosition(s string, now time.Time) (quantity.Position, error) {
	if strings.TrimSpace(s) == "" {
		return quantity.Position{}, nil
	}
	return quantity.ParsePosition(cmp.Or(quantity.AddUTCZone(s), s), now)
}

// search is a Query that is ready to read a topic. Its user must clear the progress line.
type search struct {
	scan     query.Scan
	columns  []query.Column
	progress *figure.Progress
}

func startSearch(ctx context.Context, log Log, topic string, q Query) (*search, error) {
	return startSearchThrough(ctx, log.Transport(), log, topic, q)
}

// startSearchThrough is startSearch with a wrapper around the log's transport.
func startSearchThrough(
	ctx context.Context, t stream.Transport, log Log, topic string, q Query,
) (*search, error) {
	parsed, err := q.parse(time.Now())
	if err != nil {
		return nil, err
	}
	s := &search{progress: figure.NewProgress()}
	if s.columns, err = query.ParseColumns(q.Columns...); err != nil {
		return nil, err
	}
	partitions, err := listPartitions(ctx, log, topic, q.Partitions)
	if err != nil {
		return nil, err
	}
	s.scan = query.Scan{Transport: t, Matcher: query.NewMatcher(parsed, s.columns...), Progress: func(done, total int64) {
		s.progress.Update("read " + figure.Integer(done) + " of " + figure.Count(total, "offset"))
	}}
	if s.scan.Spans, err = s.scan.Matcher.Locate(ctx, t, partitions); err != nil {
		return nil, err
	}
	if q.Group != "" {
		found, err := query.StartAtCommits(ctx, log.Transport(), q.Group, s.scan.Spans)
		if err == nil && !found {
			err = fmt.Errorf("group %q has no committed offset in topic %q; call Groups to list the existing groups", q.Group, topic)
		}
		return s, err
	}
	if !slices.ContainsFunc(s.scan.Spans, func(span query.Span) bool { return span.Start <= span.HighWatermark }) && parsed.From.Kind == "offset" {
		return nil, fmt.Errorf("offset %d is beyond the end of every partition that the query reads; write a time as 2001-01-31 12:00", parsed.From.Offset)
	}
	return s, nil
}

// rows iterates over the first or last limit matches, merged by timestamp. A limit of 0 means all. It can be used once.
func (s *search) rows(ctx context.Context, limit int, last bool) iter.Seq2[*query.Record, error] {
	return func(yield func(*query.Record, error) bool) {
		if limit < 0 {
			yield(nil, fmt.Errorf("the row limit is %d; it cannot be negative", limit))
			return
		}
		if last {
			limit = cmp.Or(limit, defaultRows)
		}
		s.scan.Limit, s.scan.Backward = limit, last
		var newestFirst []*query.Record
		for n := 0; limit == 0 || n < limit; n++ {
			r, err := s.scan.Next(ctx)
			if err != nil {
				yield(nil, err)
				return
			}
			if r == nil {
				break
			}
			if last {
				newestFirst = append(newestFirst, r)
			} else if !yield(r, nil) {
				return
			}
		}
		for _, r := range slices.Backward(newestFirst) {
			if !yield(r, nil) {
				return
			}
		}
	}
}
