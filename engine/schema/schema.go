// Package schema (public API) decodes Avro, Protobuf and JSON records that were written for a schema registry.
//
//	decoder, err := schema.OpenRegistry("http://localhost:8081")
//	err = workbench.ShowRecords(ctx, log, "orders", workbench.Query{Decoder: decoder})
//
// It reads the wire format of Confluent's serializers: a zero byte and a 4-byte schema ID before the data, or the
// schema's GUID in a record header. It is only a client, and never changes the registry.
//
// # Types in JSON
//
//   - An Avro union is its value, without a type name.
//   - An Avro date, time, timestamp or UUID is a string, such as "2024-02-29T12:00:00Z".
//   - An Avro decimal is a number with all its digits.
//   - Protobuf follows its standard JSON mapping, with the field names of the .proto file, and with
//     default values.
//   - A Protobuf Any has its fields, if an import or a further schema file defines the type.
//     Otherwise it has "@type", and its bytes as "value".
//   - A Protobuf value without a JSON form, such as a Timestamp after the year 9999, is an object
//     with its fields.
//   - Bytes are in base64.
//
// # Schemas
//
// The rules of a schema that do not affect the bytes are ignored. In Avro, these are the rules for
// names and defaults, and an invalid logical type is read as its underlying type. In Protobuf, they
// are options, services, "required", and imports that no field needs.
//
// A schema from a registry includes its references. A record with a GUID needs no schema context in
// the registry's address. Redirects are not followed, and credentials are never printed.
//
// A key of 8 bytes may be an integer that only looks like a prefix. So it is decoded only if its
// schema is registered under a subject TOPIC-key. If the value's schema is registered for a topic,
// that must be the same topic.
//
// # Limits
//
// A schema file, a registry's response, and the references of one schema together may each have 16
// MiB. Decoding one key or value may take 64 times its stored size in JSON and working memory, but
// at least 1 MiB and at most 32 MiB. The data may be nested 1,000 levels deep. A record beyond
// these limits is not decoded.
package schema

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"logbook/engine/failure"
	"logbook/engine/internal/clients/query"
	"logbook/engine/record"
)

func init() {
	query.OpenRegistry = func(address string) (query.Decoder, error) {
		d, err := OpenRegistry(address)
		if err != nil {
			return nil, err
		}
		return d, nil
	}
}

// Decoder converts keys and values to JSON. It implements workbench.Decoder, and is safe for concurrent use.
type Decoder struct {
	registry *registry // nil for a schema file
	file     codec
}

// codec converts the data of one schema to JSON.
type codec func(payload) ([]byte, error)

// payload is a key or value without its prefix.
type payload struct {
	data    []byte
	framed  bool   // a prefix or a header names the schema
	indexes []byte // the rest of that header, or nil for a prefix
}

// schemaRef is how a record names its schema: by ID, or by GUID.
type schemaRef struct {
	id   int
	guid string
}

func (r schemaRef) String() string {
	if r.guid != "" {
		return "schema " + r.guid
	}
	return "schema " + strconv.Itoa(r.id)
}

// DecodeValue returns a record's value as JSON. It returns nil for a null value, for JSON without a prefix, and, with a
// registry, for any other value that does not name a schema.
//
// The JSON and the working memory are limited to 64 times the value's size, but at least 1 MiB and at most 32 MiB.
//
// Errors: failure.Unavailable if the registry cannot be used. Any other error concerns only this record.
func (d *Decoder) DecodeValue(ctx context.Context, r record.Record) ([]byte, error) {
	ref, in := unframe(r.Value, r.Headers, false)
	switch {
	case d.registry == nil:
		return d.decodeWithFile(ref, in, r.Value)
	case !in.framed:
		return nil, nil
	}
	return d.decodeWithRegistry(ctx, ref, in, false)
}

// DecodeKey is like DecodeValue for the key. It always returns nil for a schema file, which describes values.
//
// An integer key can look like a schema ID. So DecodeKey returns nil if the registry does not have the schema, and it
// decodes a key of 8 bytes only if it fits a schema that is registered under the topic's subject for keys.
func (d *Decoder) DecodeKey(ctx context.Context, r record.Record) ([]byte, error) {
	ref, in := unframe(r.Key, r.Headers, true)
	if d.registry == nil || !in.framed {
		return nil, nil
	}
	out, err := d.decodeWithRegistry(ctx, ref, in, true)
	if errors.Is(err, errUnknownSchema) {
		return nil, nil
	}
	if len(r.Key) != 8 || in.indexes != nil {
		return out, err
	}
	if err != nil {
		return nil, unavailable(ctx, err)
	}
	value, _ := unframe(r.Value, r.Headers, false)
	if ok, err := d.registry.isKeySchema(ctx, ref.id, value.id); !ok || err != nil {
		return nil, err
	}
	return out, nil
}

// unavailable returns nil for an error that concerns only one record or schema.
func unavailable(ctx context.Context, err error) error {
	if _, ok := errors.AsType[*failure.Error](err); ok {
		return err
	}
	return ctx.Err()
}

func (d *Decoder) decodeWithRegistry(ctx context.Context, ref schemaRef, in payload, isKey bool) ([]byte, error) {
	decode, err := d.registry.codec(ctx, ref, isKey)
	if err != nil {
		return nil, err
	}
	out, err := decode(in)
	if err != nil {
		return nil, mismatch(err, "the data does not match %v", ref)
	}
	return out, nil
}

// decodeWithFile decodes a value with or without a prefix. Plain Avro can start with a zero byte too, so such a value is
// tried both ways, and as plain data first if its schema ID would be implausibly high.
func (d *Decoder) decodeWithFile(ref schemaRef, in payload, value []byte) ([]byte, error) {
	if value == nil {
		return nil, nil
	}
	if !in.framed && query.IsJSON(value) {
		if hasLengthPrefix(value) {
			if out, err := d.file(in); err == nil {
				return out, nil
			}
		}
		return nil, nil
	}

	attempts := []payload{in}
	if plain := (payload{data: value}); in.framed && in.indexes == nil && ref.id < 1<<24 {
		attempts = []payload{in, plain}
	} else if in.framed && in.indexes == nil {
		attempts = []payload{plain, in}
	}
	var first error
	for _, attempt := range attempts {
		out, err := d.file(attempt)
		if err == nil {
			return out, nil
		}
		first = cmp.Or(first, err)
	}
	if attempts[0].framed {
		return nil, mismatch(first, "the data, written with %v, does not match the schema file", ref)
	}
	return nil, mismatch(first, "the data does not match the schema file")
}

// hasLengthPrefix reports whether the white space before a JSON text can be the length of a string
// that holds the text. In Protobuf, "\n " starts a field of 32 bytes. Avro doubles its lengths, so
// " " starts one of 16.
func hasLengthPrefix(value []byte) bool {
	spaces := len(value) - len(bytes.TrimLeft(value, " \t\r\n"))
	for i, length := range value[:spaces] {
		rest := value[i+1:]
		for _, n := range []int{int(length), int(length) / 2} {
			if n <= len(rest) && query.IsJSON(rest[:n]) {
				return true
			}
		}
	}
	return false
}

// mismatch describes a codec's error, unless a limit caused it.
func mismatch(err error, format string, args ...any) error {
	if errors.Is(err, query.ErrTooLarge) {
		return err
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), err)
}

// unframe finds the schema that a key or value names, if any. A header takes precedence over a prefix.
func unframe(stored []byte, headers []record.Header, isKey bool) (ref schemaRef, in payload) {
	name := "__value_schema_id"
	if isKey {
		name = "__key_schema_id"
	}
	var format sr.ConfluentHeader
	for i := len(headers) - 1; i >= 0 && stored != nil; i-- {
		if headers[i].Key != name {
			continue
		}
		if id, guid, indexes, err := format.DecodeIDOrGUID(headers[i].Value); err == nil {
			return schemaRef{id, guid}, payload{data: stored, framed: true, indexes: indexes}
		}
	}
	if id, data, err := format.DecodeID(stored); err == nil && id != 0 { // registries count from 1
		return schemaRef{id: id}, payload{data: data, framed: true}
	}
	return schemaRef{}, payload{data: stored}
}

// decodeJSON is the codec of every JSON Schema. It does not validate the data against the schema.
func decodeJSON(in payload) ([]byte, error) {
	valid, _, err := query.ReadJSON(in.data)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = json.Compact(&out, valid)
	return out.Bytes(), err
}
