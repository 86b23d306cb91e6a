package query

import (
	"encoding/binary"
	"encoding/json"
	"unicode/utf8"

	"logbook/engine/internal/printable"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// Record is a stored record, with the results of decoding it.
type Record struct {
	stream.Delivered
	DecodedKey, DecodedValue []byte // JSON from the Decoder, or nil
	Err                      error  // why the key or value could not be decoded
	// Reread marks a record that is read more than once, so that Matcher.Notes counts it only in the other read.
	Reread bool

	key, value payload
}

// payload caches what is known about a key or value, because validating JSON costs more than finding a field in it.
type payload struct {
	decoded   bool // the Decoder has been called
	failed    bool // the Decoder returned an error
	validated bool
	valid     bool
}

// NewRecord returns a Record that has not been decoded.
func NewRecord(p stream.Partition, r record.Record) Record {
	return Record{Delivered: stream.Delivered{Topic: p.Topic, Partition: p.ID, Record: r}}
}

// Decoded returns the record with its key and value replaced by their JSON, where the Decoder supplied it.
func (r *Record) Decoded() record.Record {
	out := r.Record
	if r.DecodedKey != nil {
		out.Key = r.DecodedKey
	}
	if r.DecodedValue != nil {
		out.Value = r.DecodedValue
	}
	return out
}

// Failed reports whether the Decoder rejected the key and the value.
func (r *Record) Failed() (key, value bool) { return r.key.failed, r.value.failed }

// part is a record's key or value.
type part struct {
	*payload
	stored, json []byte
}

func (r *Record) keyPart() part   { return part{&r.key, r.Key, r.DecodedKey} }
func (r *Record) valuePart() part { return part{&r.value, r.Value, r.DecodedValue} }

// framingBytes is the size of a schema registry's prefix: a zero byte and a schema ID.
const framingBytes = 5

// document returns the part's JSON, or nil. Stored bytes count only if they start like an object or an array, possibly
// after a schema registry's prefix. The caller must check isValid before it relies on the content.
func (p part) document() []byte {
	data := p.stored
	switch {
	case p.json != nil:
		return p.json[skipSpace(p.json, 0):]
	case p.failed:
		return nil
	case len(data) > framingBytes && data[0] == 0:
		data = data[framingBytes:]
	}
	if data = data[skipSpace(data, 0):]; len(data) > 0 && (data[0] == '{' || data[0] == '[') {
		return data
	}
	return nil
}

func (p part) isValid() bool {
	if !p.validated {
		doc := p.document()
		p.validated, p.valid = true, utf8.Valid(doc) && json.Valid(doc)
	}
	return p.valid
}

// whole returns the part as one value.
func (p part) whole() Value {
	switch doc := p.document(); {
	case doc != nil && p.isValid():
		return jsonValue(doc)
	case p.failed && p.stored != nil:
		return Value{Binary, p.stored}
	}
	return bytesValue(p.stored)
}

func bytesValue(b []byte) Value {
	switch {
	case b == nil:
		return Value{Kind: Null}
	case printable.IsText(b):
		return Value{String, b}
	}
	return Value{Binary, b}
}

// looksFramed reports whether the part seems to be Avro or Protobuf behind a schema registry's prefix. It requires a
// small schema ID, and excludes the size of a 64-bit integer, which also starts with zeros.
func (p part) looksFramed() bool {
	data := p.stored
	return len(data) > framingBytes && len(data) != 8 && data[0] == 0 && data[1] == 0 && binary.BigEndian.Uint32(data[1:]) != 0 && p.document() == nil
}
