package query

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"logbook/engine/internal/quantity"
)

// problemKind is a reason why a record could not be examined in full.
type problemKind uint8

const (
	undecodable  problemKind = iota // the Decoder failed
	unreadable                      // the query names a field, but the data is not JSON
	needsDecoder                    // there is a schema ID, but no Decoder
	longSchemaID                    // the Decoder did not recognize a prefix with an 8-byte schema ID
	oversized                       // the value exceeds the limits on flattening
	problemKinds
)

// problemNotes has the noun and the text of each kind's note. The web UI adds up the notes of successive pages, which it
// recognizes by the leading count and noun.
var problemNotes = [problemKinds]struct{ noun, text string }{
	undecodable:  {"record", "could not be decoded"},
	unreadable:   {"record", "could not be searched for fields"},
	needsDecoder: {"value", "with a schema ID, probably Avro or Protobuf, cannot be decoded without a schema registry or a schema file"},
	longSchemaID: {"value", "with what may be an 8-byte schema ID cannot be decoded"},
	oversized:    {"value", "could not be split into columns"},
}

// problem is one record's problem.
type problem struct {
	kind      problemKind
	topic     string
	partition int
	offset    int64
	cause     error // may be nil
}

// tally counts the problems of one kind.
type tally struct {
	count int64
	first problem
}

// report counts a problem, once for each record and kind.
func (m *Matcher) report(r *Record, kind problemKind, cause error) {
	seen := r.reported[kind]
	r.reported[kind] = true
	if seen || r.Reread {
		return
	}
	p := problem{kind, r.Topic, r.Partition, r.Offset, cause}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Paged {
		m.pending = append(m.pending, p)
	} else {
		m.tallies[kind].add(p)
	}
}

func (t *tally) add(p problem) {
	if t.count == 0 {
		t.first = p
	}
	t.count++
}

// Pending returns the number of problems that wait for Settle.
func (m *Matcher) Pending() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.pending)
}

// Settle ends a page, and returns the number of problems in it. It drops those of the records that were only read
// ahead, for which inPage reports false, because the next page counts them.
func (m *Matcher) Settle(inPage func(partition int, offset int64) bool) (problems int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.pending {
		if inPage(p.partition, p.offset) {
			m.tallies[p.kind].add(p)
			problems++
		}
	}
	m.pending = nil
	return problems
}

// watchedColumn collects the evidence that a column is not what the user meant.
type watchedColumn struct {
	Column
	looked, found atomic.Bool // a record was checked for the column, and one had it
	matched       atomic.Bool // a record met the column's condition

	quotedName []byte       // set if the name starts with a part of the record, as in JSON
	shadows    atomic.Bool  // a value has a field with the column's name
	sampled    atomic.Int64 // values that were decoded only to find such a field
}

func newWatchedColumn(c Column) *watchedColumn {
	w := &watchedColumn{Column: c}
	if first, _, _ := strings.Cut(c.Name, "."); c.path != c.Name {
		w.quotedName = []byte(`"` + first)
	}
	return w
}

const (
	maxExampleFields = 20  // how many field names a note suggests
	maxSampled       = 100 // limit on watchedColumn.sampled
)

func (m *Matcher) watch(ctx context.Context, w *watchedColumn, r *Record, found bool) {
	if w.quotedName != nil && !w.shadows.Load() && m.isShadowed(ctx, w, r) {
		w.shadows.Store(true)
	}
	switch {
	case w.found.Load():
	case found:
		w.found.Store(true)
	case !w.looked.Swap(true):
		f := flattener{room: maxExampleFields}
		f.flatten(r, maxDepth)
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.example == nil {
			for _, field := range f.fields {
				m.example = append(m.example, field.Name)
			}
		}
	}
}

// isShadowed reports whether the record's value has a field that the column's name does not reach.
func (m *Matcher) isShadowed(ctx context.Context, w *watchedColumn, r *Record) bool {
	p := r.valuePart()
	if m.Decoder != nil && !p.decoded && p.stored != nil {
		if w.sampled.Add(1) > maxSampled {
			return false
		}
		decoded, err := m.Decoder.DecodeValue(ctx, r.Record)
		if fatalError(ctx, err) != nil { // the query does not depend on this value, so it must not wait for the Decoder again
			w.sampled.Store(maxSampled)
		}
		p.payload, p.json = &payload{}, decoded
	}
	if !bytes.Contains(p.stored, w.quotedName) && !bytes.Contains(p.json, w.quotedName) {
		return false
	}
	doc := p.document()
	return doc != nil && len(appendFields(nil, members{data: doc}, w.Name, 0)) > 0
}

// operator matches what a user may expect a condition's value to support: a second condition, or a wildcard.
var operator = regexp.MustCompile(`(?i)(,|&|\sand\s|\sor\s)\s*[\w.]+\s*=|^[*%]|\*$`)

// Notes explains what may be missing from the result so far: records that could not be examined, and columns and
// conditions that are probably not what the user meant.
func (m *Matcher) Notes() (notes []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	add := func(note string) {
		if !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	for _, t := range m.tallies {
		if t.count > 0 {
			add(t.note())
		}
	}
	for i, w := range m.watched {
		field := "value." + w.Name
		if w.shadows.Load() && !slices.ContainsFunc(m.watched, func(other *watchedColumn) bool { return other.Name == field }) {
			add(fmt.Sprintf("%q is %s; for the value's field of that name, write %s", w.Name, w.describe(), field))
		} else if w.nested && w.looked.Load() && !w.found.Load() {
			add(m.missingNote(w.Column))
		}
		if i < len(m.Fields) && w.found.Load() && !w.matched.Load() && operator.MatchString(m.Fields[i].Equals) {
			add(fmt.Sprintf("%s is compared with the exact text %q; a filter has one condition and no wildcards", w.Name, m.Fields[i].Equals))
		}
	}
	return notes
}

func (t tally) note() string {
	p := t.first
	note := fmt.Sprintf("%s %s, such as offset %d of %s/%d",
		quantity.Count(t.count, problemNotes[p.kind].noun), problemNotes[p.kind].text, p.offset, p.topic, p.partition)
	if p.cause != nil {
		note += ": " + p.cause.Error()
	}
	return note
}

// describe says what a column that starts with a part of the record stands for.
func (c Column) describe() string {
	part, _, _ := strings.Cut(c.Name, ".")
	if c.nested {
		return fmt.Sprintf("%q in the record's %s", c.path, part)
	}
	return "the record's " + part
}

func (m *Matcher) missingNote(c Column) string {
	note := fmt.Sprintf("no record that was checked has %q", c.Name)
	if c.source == fromValue && len(m.example) > 0 {
		note += fmt.Sprintf("; one has the fields %.500q", strings.Join(m.example, ", "))
	}
	return note
}
