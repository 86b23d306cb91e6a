package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"logbook/engine/failure"
)

// Matcher applies a Query to records, and keeps track of those that it could not read. It is safe for concurrent use.
type Matcher struct {
	Query
	// Paged holds back the count of the records that could not be read, until Settle.
	Paged bool

	text    textSearch
	watched []*watchedColumn // the columns of Fields, in order, and then those of the output

	mu      sync.Mutex
	tallies [problemKinds]tally
	pending []problem
	example []string // field names of some record
}

// NewMatcher returns a Matcher for q. output lists the columns that the user chose to read from matching records.
func NewMatcher(q Query, output ...Column) *Matcher {
	m := &Matcher{Query: q, text: newTextSearch([]byte(q.Text))}
	for _, c := range q.Fields {
		m.watched = append(m.watched, newWatchedColumn(c.Column))
	}
	for _, c := range output {
		m.watched = append(m.watched, newWatchedColumn(c))
	}
	return m
}

// Match reports whether r is in the query's time range and passes its filters. It decodes only what they need.
//
// Errors: *DecoderError, the context's error.
func (m *Matcher) Match(ctx context.Context, r *Record) (bool, error) {
	if !m.inTimeRange(&r.Record) {
		return false, nil
	}
	if m.Key != "" && !isStoredAs(r.Key, m.Key) {
		if err := m.decode(ctx, r, fromKey); err != nil || r.Key == nil || !r.keyPart().whole().equals(m.Key) {
			return false, err
		}
	}
	for i, c := range m.Fields {
		if err := m.decode(ctx, r, c.Column.source); err != nil {
			return false, err
		}
		var buffer [4]Value
		values := m.appendValues(buffer[:0], c.Column, r)
		w := m.watched[i]
		m.watch(ctx, w, r, len(values) > 0)
		if !slices.ContainsFunc(values, func(v Value) bool { return v.equals(c.Equals) }) && !c.Column.stores(r, c.Equals) {
			return false, nil
		}
		if !w.matched.Load() {
			w.matched.Store(true)
		}
	}
	if m.Text == "" && m.Where == nil {
		return true, nil
	}
	if err := m.decode(ctx, r, fromError); err != nil {
		return false, err
	}
	return (m.Text == "" || m.text.matchesRecord(r)) && (m.Where == nil || m.Where(r.Decoded())), nil
}

// Decode finishes decoding a matching record for output.
//
// Errors: *DecoderError, the context's error.
func (m *Matcher) Decode(ctx context.Context, r *Record) error {
	r.Reread = false // a record is returned only once, and what Match found has been counted
	if err := m.decode(ctx, r, fromError); err != nil {
		return err
	}
	for _, w := range m.watched[len(m.Fields):] {
		var buffer [4]Value
		m.watch(ctx, w, r, len(m.appendValues(buffer[:0], w.Column, r)) > 0)
	}
	return nil
}

// Value is like c.Value, and counts the record for Notes if the column is a field that could not be looked for.
func (m *Matcher) Value(c Column, r *Record) Value {
	return joinValues(m.appendValues(nil, c, r))
}

// CountUnsplit counts a decoded record for Notes if its value starts like a JSON object, but has no Fields because it is
// invalid or too large.
func (m *Matcher) CountUnsplit(r *Record, depth int) {
	if err := r.valuePart().malformed(); err != nil {
		m.report(r, unreadable, err)
	} else if f := (flattener{room: maxFields}); len(r.valuePart().document()) > neverOversized && !f.flatten(r, depth) {
		m.report(r, oversized, errTooManyFields)
	}
}

func (m *Matcher) appendValues(out []Value, c Column, r *Record) []Value {
	out = c.appendValues(out, r)
	if r.unreadable != nil {
		m.report(r, unreadable, r.unreadable)
	}
	return out
}

// decode decodes the parts of r that a column source depends on.
func (m *Matcher) decode(ctx context.Context, r *Record, s source) error {
	if (s == fromKey || s == fromError) && !r.key.decoded && r.Key != nil && m.Decoder != nil {
		var err error
		r.DecodedKey, err = m.Decoder.DecodeKey(ctx, r.Record)
		r.key = payload{decoded: true, failed: err != nil}
		if err != nil {
			r.DecodedKey, r.Err = nil, cmp.Or(r.Err, fmt.Errorf("key: %w", err))
		}
		if fatal := fatalError(ctx, err); fatal != nil {
			return fatal
		}
	}
	if (s == fromValue || s == fromError) && !r.value.decoded && r.Value != nil {
		if err := m.decodeValue(ctx, r); err != nil {
			return err
		}
	}
	if r.Err != nil {
		m.report(r, undecodable, r.Err)
	}
	return nil
}

func (m *Matcher) decodeValue(ctx context.Context, r *Record) (err error) {
	if m.Decoder == nil {
		r.value.decoded = true
		if r.valuePart().looksFramed() {
			r.value.counted = true
			m.report(r, needsDecoder, nil)
		}
		return nil
	}
	r.DecodedValue, err = m.Decoder.DecodeValue(ctx, r.Record)
	r.value = payload{decoded: true, failed: err != nil}
	if err != nil {
		r.DecodedValue, r.Err = nil, err
	} else if r.DecodedValue == nil && hasLongSchemaID(r.Value) {
		r.value.counted = true
		m.report(r, longSchemaID, nil)
	}
	return fatalError(ctx, err)
}

// fatalError returns the error that ends a query after a Decoder's error, or nil if only one record is affected.
func fatalError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.Unavailable && ctx.Err() == nil {
		return &DecoderError{e.Message}
	}
	return ctx.Err()
}
