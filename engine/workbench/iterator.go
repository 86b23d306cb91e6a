package workbench

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"strings"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
	"logbook/engine/stream"
)

// Record is a record that a query selected. Its Key and Value are JSON if the query's Decoder converted them.
type Record struct {
	stream.Delivered
	Err error // why the key or value could not be decoded

	source  *query.Record
	matcher *query.Matcher // counts the records in which Field cannot look for a field
}

// Field returns the value of a column, such as "customer.id" or "headers.trace", as text. Query describes the names. It
// returns "" if the record has no such field. If that is because the record is not valid JSON, the notes of Records count it.
func (r Record) Field(column string) string {
	if r.source == nil {
		return query.NewColumn(column).Value(new(query.NewRecord(stream.Partition{Topic: r.Topic, ID: r.Partition}, r.Record))).String()
	}
	return r.matcher.Value(query.NewColumn(column), r.source).String()
}

// ErrIncomplete is wrapped by the last error of Records if an open transaction hides records that the query covers, or
// if retention deleted some during the query. Every record that could be read has been delivered.
var ErrIncomplete = errors.New("the result is incomplete")

// Records iterates over the records that a query selects, up to the end that the topic had when the iteration started.
// Partitions are merged by timestamp, and each stays in offset order. The caller may keep the records.
//
// An error ends the iteration. Notes other than ErrIncomplete, such as a field that no record has, go to standard error.
func Records(ctx context.Context, log Log, topic string, q Query) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		fail := func(err error) { yield(Record{}, fmt.Errorf("workbench: %w", err)) }
		s, err := startSearch(ctx, log, topic, q)
		if err != nil {
			fail(err)
			return
		}
		defer func() { // also if the caller stops early
			s.progress.Clear()
			for _, note := range s.scan.Matcher.Notes() {
				fmt.Fprintln(os.Stderr, "note:", figure.EscapeControls(note))
			}
		}()
		for r, err := range s.rows(ctx, q.Limit, q.Last) {
			if err == nil && errors.Is(ctx.Err(), context.Canceled) {
				err = ctx.Err()
			}
			if err != nil {
				fail(err)
				return
			}
			delivered := stream.Delivered{Topic: r.Topic, Partition: r.Partition, Record: r.Decoded()}
			if !yield(Record{Delivered: delivered, Err: r.Err, source: r, matcher: s.scan.Matcher}, nil) {
				return
			}
		}
		if gaps := s.scan.Gaps(ctx); len(gaps) > 0 {
			fail(fmt.Errorf("%w: %s", ErrIncomplete, strings.Join(gaps, "; ")))
		}
	}
}
