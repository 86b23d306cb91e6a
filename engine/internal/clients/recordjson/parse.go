package recordjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"logbook/engine/record"
)

// isFromKcat reports whether the JSON document is output of "kcat -J", whose strings may contain raw binary data.
func isFromKcat(document []byte) bool {
	var r struct{ Tstype, Offset, Payload json.RawMessage }
	return json.Unmarshal(document, &r) == nil && r.Tstype != nil && r.Offset != nil && r.Payload != nil
}

// Parse parses a record in the format of consume --json or kcat -J.
func Parse(document []byte) (record.Record, error) {
	var r record.Record
	if !utf8.Valid(document) && !isFromKcat(document) {
		return r, errors.New(`the JSON record contains invalid UTF-8; encode binary data as {"base64":"…"}`)
	}
	d := json.NewDecoder(bytes.NewReader(document))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return r, errors.New(`expected a record such as {"key":"k","value":"v"}; to store plain JSON as values, use --format documents`)
	}
	seen := map[string]bool{}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return r, err
		}
		field := strings.ToLower(name.(string))
		if other, ok := fieldAliases[field]; ok {
			field = other
		}
		if seen[field] {
			return r, fmt.Errorf("duplicate field %q in the JSON record", name)
		}
		seen[field] = true
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return r, err
		}
		if err := parseField(&r, field, text); err != nil {
			return r, fmt.Errorf("cannot parse JSON field %q: %w", name, err)
		}
	}
	_, err := d.Token()
	if err == nil && d.More() {
		err = errors.New("unexpected data after the JSON document")
	}
	return r, err
}

// fieldAliases maps the field names of kcat and rpk to those of Record.
var fieldAliases = map[string]string{"payload": "value", "ts": "timestamp_ms", "timestamp": "timestamp_ms"}

func parseField(r *record.Record, field string, text json.RawMessage) error {
	switch field {
	case "key":
		return json.Unmarshal(text, (*jsonBytes)(&r.Key))
	case "value":
		return json.Unmarshal(text, (*jsonBytes)(&r.Value))
	case "headers":
		var err error
		r.Headers, err = parseHeaders(text)
		return err
	case "timestamp_ms":
		if string(text) == "null" {
			return nil
		}
		ms, ok := parseJSONInteger(text)
		if at := new(time.Time); !ok && at.UnmarshalJSON(text) == nil {
			ms, ok = at.UnixMilli(), true
		}
		if !ok {
			return fmt.Errorf("invalid timestamp %s; use Unix milliseconds or a time such as 2024-03-01T10:00:00+01:00", text)
		}
		if ms > maxTime || ms < -maxTime {
			return fmt.Errorf("the timestamp %d ms is %d years from 1970, outside the supported timestamp range", ms, ms/(365*24*3600*1000))
		}
		r.Timestamp = time.UnixMilli(ms)
	case "topic", "partition", "offset", "tstype", "broker": // ignore the fields that describe where the record was originally read
	case "decoded_key", "decoded_value", "decode_error": // ignore what consume derived from the stored bytes
	default:
		return errors.New("unknown field; a record has key, value, headers and timestamp_ms (to store plain JSON as values, use --format documents)")
	}
	return nil
}

// parseJSONInteger parses an integer in any JSON notation: 1700000000000, 1.7e12 or 1700000000000.0.
func parseJSONInteger(text []byte) (n int64, ok bool) {
	if json.Unmarshal(text, &n) == nil {
		return n, true
	}
	var f float64
	err := json.Unmarshal(text, &f)
	return int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53
}

// maxTime is the largest timestamp, in milliseconds, that fits in int64 nanoseconds.
const maxTime = math.MaxInt64 / 1_000_000

// parseHeaders accepts a list of header objects, an object keyed by name, or kcat's list of alternating names and
// values.
func parseHeaders(data json.RawMessage) ([]record.Header, error) {
	if string(data) == "null" {
		return nil, nil
	}
	var out []record.Header
	d := json.NewDecoder(bytes.NewReader(data))
	begin, err := d.Token()
	if err != nil {
		return nil, err
	}
	for d.More() { // decode token by token to preserve the order
		var h record.Header
		var text json.RawMessage
		switch begin {
		case json.Delim('{'):
			name, err := d.Token()
			if err != nil {
				return nil, err
			}
			h.Key = name.(string)
		case json.Delim('['):
			if err := d.Decode(&text); err != nil {
				return nil, err
			}
			if text[0] == '{' {
				if err := parseHeader(&h, text); err != nil {
					return nil, err
				}
				out = append(out, h)
				continue
			}
			if err := json.Unmarshal(text, &h.Key); err != nil || text[0] != '"' || !d.More() {
				return nil, errHeaders
			}
		default:
			return nil, errHeaders
		}
		if err := d.Decode((*jsonBytes)(&h.Value)); err != nil {
			return nil, fmt.Errorf("header %q: %w", h.Key, err)
		}
		out = append(out, h)
	}
	if begin != json.Delim('{') && begin != json.Delim('[') {
		return nil, errHeaders
	}
	return out, nil
}

var errHeaders = errors.New(`headers must have the form {"name":"value"} or [{"name":"n","value":"v"}]`)

// parseHeader parses one header object in a list.
func parseHeader(h *record.Header, text json.RawMessage) error {
	var x struct {
		header
		Key *string `json:"key"` // rpk uses "key" instead of "name"
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&x); err != nil || (x.Name == nil) == (x.Key == nil) {
		return errHeaders
	}
	if !utf8.Valid(x.Name) {
		return errors.New("a header name must be valid UTF-8")
	}
	h.Key, h.Value = string(x.Name), x.Value
	if x.Key != nil {
		h.Key = *x.Key
	}
	return nil
}
