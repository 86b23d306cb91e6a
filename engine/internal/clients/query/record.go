package query

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"regexp"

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
	unreadable error // why a field could not be looked for
	reported   [problemKinds]bool
	rank       int64 // how many records of its partition a Scan passes before it
}

// payload caches what is known about a key or value.
type payload struct {
	decoded bool // the Decoder has been called
	failed  bool // the Decoder returned an error
	counted bool // a note says that it has a schema ID but was not decoded

	parsed   bool   // the remaining fields are set
	valid    bool   // it is JSON as it stands
	repaired []byte // its JSON, if ReadJSON had to change it
	lengths  outline
	invalid  error // why it is not JSON, although it starts like it
}

// NewRecord returns a Record that has not been decoded.
func NewRecord(p stream.Partition, r record.Record) Record {
	return Record{Topic: p.Topic, Partition: p.ID, Record: r}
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

// Problem returns why the record could not be decoded, or why a field could not be looked for in it, or nil.
func (r *Record) Problem() error { return cmp.Or(r.Err, r.unreadable) }

// part is a record's key or value.
type part struct {
	*payload
	stored, json []byte
}

func (r *Record) keyPart() part   { return part{&r.key, r.Key, r.DecodedKey} }
func (r *Record) valuePart() part { return part{&r.value, r.Value, r.DecodedValue} }

// framingBytes is the size of a schema registry's prefix: a zero byte and a schema ID.
const framingBytes = 5

// text returns the bytes that may be JSON: the Decoder's result, or the stored bytes after any schema registry's prefix.
func (p part) text() []byte {
	data := p.stored
	switch {
	case p.json != nil:
		data = p.json
	case p.failed:
		return nil
	case len(data) > framingBytes && data[0] == 0:
		data = data[framingBytes:]
	}
	return data
}

// document returns the part as valid JSON without leading white space, or nil. Stored bytes count only if they are an
// object or an array.
func (p part) document() []byte {
	text := p.text()
	if !p.parsed && (p.json != nil || startsLikeJSON(text)) {
		doc, repaired, err := readJSON(text, &p.lengths)
		p.valid, p.invalid = err == nil && !repaired, err
		if repaired {
			p.repaired = doc
		}
	}
	p.parsed = true
	if !p.valid {
		text = p.repaired
	}
	return text[skipSpace(text, 0):]
}

var (
	errBinary   = errors.New("it is binary data, not JSON")
	errEmbedded = errors.New("it contains JSON, but is not a JSON object")
)

// endOfName matches the end of a field's name in JSON. Jackson's pretty printer puts a space before the colon.
var endOfName = regexp.MustCompile(`"\s*:`)

// unreadable returns why a part without a document may still have fields. It returns nil for a null, for plain text, and
// for a part that another note counts.
func (p part) unreadable() error {
	switch {
	case p.failed || p.counted:
		return nil
	case p.invalid != nil:
		return p.invalid
	case bytesValue(p.stored).Kind == Binary:
		return errBinary
	case endOfName.Match(p.stored):
		return errEmbedded
	}
	return nil
}

// malformed returns why a part that starts like a JSON object is not one.
func (p part) malformed() error {
	if p.document() != nil || p.invalid == nil || p.counted {
		return nil
	}
	if text := toUTF8(p.text()); !bytes.HasPrefix(text[skipSpace(text, 0):], []byte("{")) {
		return nil // a line of a log often starts with a bracket
	}
	return p.invalid
}

// whole returns the part as one value. Stored JSON that needs repair stays as it is, so that an export loses nothing.
func (p part) whole() Value {
	switch doc := p.document(); {
	case p.valid || (doc != nil && p.json != nil):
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

// hasLongSchemaID reports whether data starts with a zero byte and a small 8-byte schema ID, as in Apicurio Registry's
// own format.
func hasLongSchemaID(data []byte) bool {
	if len(data) <= 9 || data[0] != 0 {
		return false
	}
	id := binary.BigEndian.Uint64(data[1:])
	return id > 0 && id < 1<<24
}
