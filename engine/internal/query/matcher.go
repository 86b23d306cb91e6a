package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"logbook/engine/failure"
)

// Matcher applies a Query to records, and keeps track of those that it could not read. It is safe for concurrent use.
type Matcher struct {
	Query
	text    textSearch
	watched []*watchedColumn // the columns of Fields, in order, and then those of the output

	mu          sync.Mutex
	undecodable int64
	firstError  string
	framed      int64    // values that need a Decoder, if there is none
	example     []string // field names of some record
}

// watchedColumn remembers whether any record had the column, to point out a misspelled name.
type watchedColumn struct {
	Column
	looked, found atomic.Bool
}

// NewMatcher returns a Matcher for q. output lists the columns that the caller reads from matching records.
func NewMatcher(q Query, output ...Column) *Matcher {
	m := &Matcher{Query: q, text: newTextSearch([]byte(q.Text))}
	for _, c := range q.Fields {
		m.watched = append(m.watched, &watchedColumn{Column: c.Column})
	}
	for _, c := range output {
		m.watched = append(m.watched, &watchedColumn{Column: c})
	}
	return m
}

// Match reports whether r is in the query's time range and passes its filters. It decodes only what they need.
//
// Errors: *DecoderError, the context's error.
func (m *Matcher) Match(ctx context.Context, r *Record) (bool, error) {
	if !m.inTimeRange(r.Timestamp) {
		return false, nil
	}
	if m.Key != "" && string(r.Key) != m.Key {
		if err := m.decode(ctx, r, fromKey); err != nil || r.Key == nil || !r.keyPart().whole().equals(m.Key) {
			return false, err
		}
	}
	for i, c := range m.Fields {
		if err := m.decode(ctx, r, c.Column.source); err != nil {
			return false, err
		}
		var buffer [4]Value
		values := c.Column.appendValues(buffer[:0], r)
		m.watch(m.watched[i], r, len(values) > 0)
		// Comparing an object or array needs valid JSON. Other values are cheaper to compare than to validate.
		equal := func(v Value) bool { return (v.Kind != JSON || c.Column.isValid(r)) && v.equals(c.Equals) }
		if !slices.ContainsFunc(values, equal) || !c.Column.isValid(r) {
			return false, nil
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
	if err := m.decode(ctx, r, fromError); err != nil {
		return err
	}
	for _, w := range m.watched[len(m.Fields):] {
		if !w.found.Load() {
			m.watch(w, r, w.Value(r).Kind != Missing)
		}
	}
	return nil
}

// decode decodes the parts of r that a column source depends on.
func (m *Matcher) decode(ctx context.Context, r *Record, s source) (err error) {
	hadError := r.Err != nil
	if (s == fromKey || s == fromError) && !r.key.decoded && r.Key != nil && m.Decoder != nil {
		r.DecodedKey, err = m.Decoder.DecodeKey(ctx, r.Record)
		r.key = (payload{decoded: true, failed: err != nil})
		if err != nil {
			r.DecodedKey, r.Err = nil, cmp.Or(r.Err, fmt.Errorf("key: %w", err))
		}
	}
	if fatal := fatalError(ctx, err); fatal != nil {
		return fatal
	}
	if (s == fromValue || s == fromError) && !r.value.decoded && r.Value != nil {
		r.value.decoded = true
		if m.Decoder != nil {
			r.DecodedValue, err = m.Decoder.DecodeValue(ctx, r.Record)
			r.value = (payload{decoded: true, failed: err != nil})
			if err != nil {
				r.DecodedValue, r.Err = nil, err
			}
		} else if !r.Reread && r.valuePart().looksFramed() {
			m.mu.Lock()
			m.framed++
			m.mu.Unlock()
		}
	}
	if fatal := fatalError(ctx, err); fatal != nil {
		return fatal
	}
	if r.Err != nil && !hadError && !r.Reread {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.undecodable++
		if m.undecodable == 1 {
			m.firstError = fmt.Sprintf("offset %d of %s/%d: %v", r.Offset, r.Topic, r.Partition, r.Err)
		}
	}
	return nil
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

func (m *Matcher) watch(w *watchedColumn, r *Record, found bool) {
	switch {
	case w.found.Load():
	case found:
		w.found.Store(true)
	case !w.looked.Swap(true):
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.example == nil {
			for _, f := range r.Fields(maxDepth) {
				m.example = append(m.example, f.Name)
			}
		}
	}
}

// maxExampleFields is how many field names a note suggests.
const maxExampleFields = 20

// Notes explains what may be missing from the result so far: records that were not decoded, and fields that no record had.
func (m *Matcher) Notes() (notes []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.undecodable > 0 {
		notes = append(notes, fmt.Sprintf("%s could not be decoded, such as %s", countOf(m.undecodable, "record"), m.firstError))
	}
	if m.framed > 0 {
		notes = append(notes, fmt.Sprintf("%s with a schema ID, probably Avro or Protobuf, cannot be decoded without a schema registry or a schema file",
			countOf(m.framed, "value")))
	}
	for _, w := range m.watched {
		if !w.nested || !w.looked.Load() || w.found.Load() {
			continue
		}
		note := fmt.Sprintf("no record that was checked has %q", w.Name)
		if w.source == fromValue && len(m.example) > 0 {
			note += fmt.Sprintf("; one has the fields %.500q", strings.Join(m.example[:min(len(m.example), maxExampleFields)], ", "))
		}
		if !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes
}

func countOf(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.FormatInt(n, 10) + " " + noun
}
