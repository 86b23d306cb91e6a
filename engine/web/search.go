package web

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"

	"logbook/engine/wire"
)

// matcher returns the filter for a search, or nil if every record matches.
func matcher(key, text string) func(*wire.Record) bool {
	if key == "" && text == "" {
		return nil
	}
	s := newTextSearch([]byte(text))
	inHeader := func(h wire.Header) bool { return s.matches([]byte(h.Key)) || s.matches(h.Value) }
	return func(r *wire.Record) bool {
		return (key == "" || string(r.Key) == key) && (text == "" || s.matches(r.Key) || s.matches(r.Value) || slices.ContainsFunc(r.Headers, inHeader))
	}
}

// textSearch is a case-insensitive substring search. In JSON data it also ignores escapes and the white space between
// tokens.
type textSearch struct {
	forms [][]byte // lowercase variants of the search text: as typed, and as compact JSON without escapes
}

func newTextSearch(text []byte) textSearch {
	s := textSearch{forms: [][]byte{bytes.ToLower(text)}}
	if bytes.ContainsAny(text, `"{}[]\`) {
		for _, inString := range []bool{false, true} { // the search text may begin outside or inside a JSON string, so try both
			s.forms = append(s.forms, bytes.ToLower(unescapeJSON(compactFragment(text, inString))))
		}
	}
	return s
}

func (s textSearch) matches(data []byte) bool {
	if bytes.Contains(bytes.ToLower(data), s.forms[0]) {
		return true
	}
	if len(data) > 5 && data[0] == 0 { // skip the 5-byte Schema Registry prefix (magic byte and schema ID)
		data = data[5:]
	}
	if len(s.forms) == 1 && bytes.IndexByte(data, '\\') < 0 || !json.Valid(data) {
		return false
	}
	decoded := bytes.ToLower(unescapeJSON(compactFragment(data, false)))
	return slices.ContainsFunc(s.forms, func(form []byte) bool { return bytes.Contains(decoded, form) })
}

// compactFragment removes the white space outside strings from a piece of JSON.
func compactFragment(text []byte, inString bool) (out []byte) {
	escaped := false
	for _, c := range text {
		if c == '"' && !escaped {
			inString = !inString
		}
		if escaped = c == '\\' && !escaped; inString || c > ' ' {
			out = append(out, c)
		}
	}
	return out
}

var jsonEscapes = regexp.MustCompile(`(?:\\u[[:xdigit:]]{4}|\\["\\/bfnrt])+`)

func unescapeJSON(text []byte) []byte {
	return jsonEscapes.ReplaceAllFunc(text, func(escapes []byte) []byte {
		var s string
		_ = json.Unmarshal([]byte(`"`+string(escapes)+`"`), &s) // cannot fail: the regexp matches only valid JSON escapes
		return []byte(s)
	})
}
