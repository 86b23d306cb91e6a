// Package schema (public API) decodes Avro, Protobuf and JSON records that were written for a schema registry.
//
//	decoder, err := schema.OpenRegistry("http://localhost:8081")
//	err = workbench.ShowRecords(ctx, log, "orders", workbench.Query{Decoder: decoder})
//
// It reads the wire format of Confluent's serializers: a zero byte and a 4-byte schema ID before the data, or the
// schema's GUID in a record header. It is only a client, and never changes the registry.
package schema

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"logbook/engine/internal/query"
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

// codec decodes the data of one schema. indexes is the rest of the header that named the schema, or nil if a prefix did.
type codec func(data, indexes []byte) ([]byte, error)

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

// DecodeValue returns a record's value as JSON, or nil if it does not name a schema.
//
// Errors: failure.Unavailable if the registry cannot be used. Any other error concerns only this record.
func (d *Decoder) DecodeValue(ctx context.Context, r record.Record) ([]byte, error) {
	return d.decode(ctx, r.Value, r.Headers, false)
}

// DecodeKey is like DecodeValue for the key. It returns nil if the registry does not have the schema, because an integer
// key can look like a schema ID. It always returns nil for a schema file, which describes values.
func (d *Decoder) DecodeKey(ctx context.Context, r record.Record) ([]byte, error) {
	if d.registry == nil {
		return nil, nil
	}
	out, err := d.decode(ctx, r.Key, r.Headers, true)
	if errors.Is(err, errUnknownSchema) {
		return nil, nil
	}
	return out, err
}

func (d *Decoder) decode(ctx context.Context, data []byte, headers []record.Header, isKey bool) (out []byte, err error) {
	ref, data, indexes, ok := unframe(data, headers, isKey)
	if !ok {
		return nil, nil
	}
	decode := d.file
	if d.registry != nil {
		if decode, err = d.registry.codec(ctx, ref, isKey); err != nil {
			return nil, err
		}
	}
	if out, err = decode(data, indexes); err != nil {
		if d.registry == nil {
			return nil, fmt.Errorf("the data, written with %v, does not match the schema file: %w", ref, err)
		}
		return nil, fmt.Errorf("the data does not match %v: %w", ref, err)
	}
	return out, nil
}

// unframe finds the schema that a key or value names. A header takes precedence over a prefix.
func unframe(framed []byte, headers []record.Header, isKey bool) (ref schemaRef, data, indexes []byte, ok bool) {
	name := "__value_schema_id"
	if isKey {
		name = "__key_schema_id"
	}
	var format sr.ConfluentHeader
	var err error
	for i := len(headers) - 1; i >= 0 && framed != nil; i-- {
		if headers[i].Key != name {
			continue
		}
		if ref.id, ref.guid, indexes, err = format.DecodeIDOrGUID(headers[i].Value); err == nil {
			return ref, framed, indexes, true
		}
	}
	id, data, err := format.DecodeID(framed)
	return schemaRef{id: id}, data, nil, err == nil && id != 0 // registries count from 1
}

// decodeJSON is the codec of every JSON Schema. It does not validate the data against the schema.
func decodeJSON(data, _ []byte) ([]byte, error) {
	var out bytes.Buffer
	if err := json.Compact(&out, data); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	return out.Bytes(), nil
}
