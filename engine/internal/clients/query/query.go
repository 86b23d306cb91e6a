// Package query selects and decodes a topic's records, and turns them into columns, counts, CSV and JSON Lines. Package
// workbench, logbook consume and the web UI's search share it. It never joins a group or commits an offset.
//
// A Matcher decides about single records. Locate finds the offsets that can hold a match, and a Scan reads them.
package query

import (
	"context"
	"fmt"
	"strings"
	"time"

	"logbook/engine/internal/quantity"
	"logbook/engine/record"
)

// Query selects records. The zero value selects all of them. A record must meet every condition that is set.
type Query struct {
	// From and Until bound each partition. Until is exclusive. A position without a Kind is no bound.
	From, Until quantity.Position
	// MaxLateness, if positive, is how far a timestamp can be behind an earlier one in its partition. It lets a scan stop
	// soon after an Until time. Otherwise any later offset can hold an earlier timestamp.
	MaxLateness time.Duration

	Key    string
	Text   string // a substring of the key, the value or a header, ignoring case
	Fields []Condition
	Where  func(record.Record) bool // with a Decoder, it receives the decoded key and value

	Decoder Decoder // may be nil
}

// Condition requires a column to have a value.
type Condition struct {
	Column Column
	Equals string
}

// ParseCondition parses PATH=VALUE. It ignores spaces around the sign, and quotes around the value.
func ParseCondition(s string) (Condition, error) {
	name, value, ok := strings.Cut(s, "=")
	name, value = strings.TrimSpace(name), strings.TrimSpace(value)
	if !ok || name == "" || strings.ContainsAny(name[len(name)-1:], "!<>~") || strings.HasPrefix(value, "=") {
		return Condition{}, fmt.Errorf(`the field filter %q must have the form PATH=VALUE, such as payment.status=failed; only equality is supported`, s)
	}
	if n := len(value); n >= 2 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
		value = value[1 : n-1]
	}
	return Condition{NewColumn(name), value}, nil
}

// HasFilter reports whether the query selects records by their content.
func (q Query) HasFilter() bool {
	return q.Key != "" || q.Text != "" || len(q.Fields) > 0 || q.Where != nil
}

// inTimeRange checks a record's timestamp against From and Until. Seeking is not enough, because
// timestamps can be out of order. A record without a timestamp is in no time range.
func (q *Query) inTimeRange(r *record.Record) bool {
	hasFrom, hasUntil := q.From.Kind == "time", q.Until.Kind == "time"
	if !hasFrom && !hasUntil {
		return true
	}

	ms := r.Timestamp.UnixMilli()
	if (hasFrom && ms < q.From.At.UnixMilli()) || (hasUntil && ms >= q.Until.At.UnixMilli()) {
		return false
	}
	return r.HasTimestamp()
}

// Decoder converts keys and values to JSON. workbench.Decoder documents the contract.
type Decoder interface {
	DecodeKey(ctx context.Context, r record.Record) ([]byte, error)
	DecodeValue(ctx context.Context, r record.Record) ([]byte, error)
}

// DecoderError reports that a Decoder cannot work at all, for example because its schema registry is unreachable. It
// hides the cause, so that callers do not mistake it for a broker's failure.
type DecoderError struct{ Message string }

func (e *DecoderError) Error() string { return e.Message }

// OpenRegistry returns a Decoder for a schema registry. It is nil unless the program links package schema, which sets
// it. This keeps the Avro and Protobuf libraries out of programs that only serve the web UI, such as notebook cells.
var OpenRegistry func(address string) (Decoder, error)
