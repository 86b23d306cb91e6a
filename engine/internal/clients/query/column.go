package query

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Column names a part of a record: partition, offset, timestamp, key, value, headers, topic or decode_error; key.PATH,
// value.PATH or headers.NAME; or just the path of a field in the value, such as customer.id.
type Column struct {
	Name string

	source source
	nested bool // path is set; a field's name may be empty
	path   string
}

type source uint8

const (
	fromValue source = iota
	fromKey
	fromHeaders
	fromTopic
	fromPartition
	fromOffset
	fromTimestamp
	fromError
)

// ErrorColumn is the name of the column that says why a record could not be decoded.
const ErrorColumn = "decode_error"

var sources = map[string]source{
	"value": fromValue, "key": fromKey, "headers": fromHeaders, "topic": fromTopic, "partition": fromPartition, "offset": fromOffset,
	"timestamp": fromTimestamp, ErrorColumn: fromError,
}

// NewColumn returns the column with exactly this name.
func NewColumn(name string) Column {
	first, rest, nested := strings.Cut(name, ".")
	if s, ok := sources[first]; ok && (!nested || s <= fromHeaders) {
		return Column{Name: name, source: s, nested: nested, path: rest}
	}
	return Column{Name: name, nested: true, path: name}
}

// ParseColumns returns the columns that a user named. It ignores surrounding white space and repeated names.
func ParseColumns(names ...string) (columns []Column, err error) {
	for _, name := range names {
		c := NewColumn(strings.TrimSpace(name))
		if c.Name == "" {
			return nil, errors.New("a column name is empty; name a field, such as customer.id, or key, value, partition, offset, timestamp or headers.NAME")
		}
		if !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	return columns, nil
}

// RecordColumns returns the columns that hold a whole record.
func RecordColumns() []Column {
	columns, _ := ParseColumns("partition", "offset", "timestamp", "key", "value", "headers")
	return columns
}

// timeLayout is RFC 3339 with a fixed width, so that exported timestamps sort as text.
const timeLayout = "2006-01-02T15:04:05.000Z"

// appendValues appends the column's values in r, which are several if its path crosses an array or a header repeats.
func (c Column) appendValues(out []Value, r *Record) []Value {
	switch c.source {
	case fromTopic:
		return append(out, Value{String, []byte(r.Topic)})
	case fromPartition:
		return append(out, Value{Number, strconv.AppendInt(nil, int64(r.Partition), 10)})
	case fromOffset:
		return append(out, Value{Number, strconv.AppendInt(nil, r.Offset, 10)})
	case fromTimestamp:
		if !r.HasTimestamp() {
			return append(out, Value{Kind: Null})
		}
		return append(out, Value{String, r.Timestamp.UTC().AppendFormat(nil, timeLayout)})
	case fromError:
		if err := cmp.Or(r.Problem(), r.valuePart().malformed()); err != nil {
			out = append(out, Value{String, []byte(err.Error())})
		}
		return out
	case fromHeaders:
		return c.appendHeaders(out, r)
	}
	p := c.part(r)
	if !c.nested {
		return append(out, p.whole())
	}
	var err error
	if doc := p.document(); doc != nil {
		found := len(out)
		out = appendFields(out, members{data: doc, lengths: p.lengths[:]}, c.path, 0)
		if len(out) > maxPathValues {
			out, err = out[:found], errTooManyValues
		} else if slices.ContainsFunc(out[found:], Value.isMissing) {
			out, err = slices.DeleteFunc(out, Value.isMissing), errTooDeep
		}
	} else {
		err = p.unreadable()
	}
	if err != nil && r.unreadable == nil {
		r.unreadable = err
		if c.source == fromKey {
			r.unreadable = fmt.Errorf("key: %w", err)
		}
	}
	return out
}

var (
	errTooDeep       = fmt.Errorf("the path leads through more than %d levels", maxDepth)
	errTooManyValues = fmt.Errorf("the path leads to more than %d values", maxPathValues)
)

func (c Column) appendHeaders(out []Value, r *Record) []Value {
	var object []byte
	for _, h := range r.Headers {
		if !c.nested {
			object = bytesValue(h.Value).AppendJSON(append(appendQuoted(append(object, ','), h.Key), ':'))
		} else if h.Key == c.path {
			out = append(out, bytesValue(h.Value))
		}
	}
	if object != nil {
		object[0] = '{'
		out = append(out, Value{JSON, append(object, '}')})
	}
	return out
}

// stores reports whether the column is a whole key, value or header with the bytes that want gives.
func (c Column) stores(r *Record, want string) bool {
	switch {
	case c.source == fromHeaders && c.nested:
		for _, h := range r.Headers {
			if h.Key == c.path && isStoredAs(h.Value, want) {
				return true
			}
		}
	case (c.source == fromKey || c.source == fromValue) && !c.nested:
		return isStoredAs(c.part(r).stored, want)
	}
	return false
}

func (c Column) part(r *Record) part {
	if c.source == fromKey {
		return r.keyPart()
	}
	return r.valuePart()
}

// Value returns the column's value in a decoded record. Several values become an array.
func (c Column) Value(r *Record) Value {
	return joinValues(c.appendValues(make([]Value, 0, 1), r))
}

func joinValues(values []Value) Value {
	switch {
	case len(values) == 0:
		return Value{}
	case len(values) == 1:
		return values[0]
	}
	var array []byte
	for _, v := range values {
		array = v.AppendJSON(append(array, ','))
	}
	array[0] = '['
	return Value{JSON, append(array, ']')}
}
