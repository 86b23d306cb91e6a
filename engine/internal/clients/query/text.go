package query

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"unicode/utf8"
)

// textSearch is a case-insensitive substring search. In JSON data it also ignores escapes, the white space between
// tokens, and the encodings that ReadJSON converts.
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

func (s textSearch) matchesRecord(r *Record) bool {
	for _, h := range r.Headers {
		if s.matches([]byte(h.Key)) || s.matches(h.Value) {
			return true
		}
	}
	return s.matches(r.DecodedKey) || s.matches(r.DecodedValue) || s.matches(r.Key) || s.matches(r.Value)
}

func (s textSearch) matches(data []byte) bool {
	if len(data) == 0 {
		return false
	}
	var buffer [1024]byte
	lower := toLower(buffer[:0], data)
	if bytes.Contains(lower, s.forms[0]) {
		return true
	}
	if !utf8.Valid(data) {
		if doc := (part{payload: &payload{}, stored: data}).document(); doc != nil && s.matches(doc) {
			return true
		}
	}
	escapes := bytes.IndexByte(data, '\\') >= 0
	if len(s.forms) == 1 && !escapes {
		return false
	}
	if len(data) > framingBytes && data[0] == 0 {
		data = data[framingBytes:]
	}
	decoded := compactFragment(data, false)
	if escapes {
		decoded = unescapeJSON(decoded)
	}
	lower = toLower(lower[:0], decoded)
	return slices.ContainsFunc(s.forms, func(form []byte) bool { return bytes.Contains(lower, form) }) && (startsLikeJSON(data) || json.Valid(data))
}

// toLower is like bytes.ToLower, but does not allocate for ASCII text that fits in out, which must be empty.
func toLower(out, text []byte) []byte {
	out = append(out, text...)
	for i, c := range out {
		if c >= utf8.RuneSelf {
			return append(out[:i], bytes.ToLower(text[i:])...)
		}
		if c-'A' <= 'Z'-'A' {
			out[i] = c + ('a' - 'A')
		}
	}
	return out
}

// compactFragment removes the white space outside strings from a piece of JSON.
func compactFragment(text []byte, inString bool) []byte {
	out, escaped := make([]byte, 0, len(text)), false
	for _, c := range text {
		if c == '"' && !escaped {
			inString = !inString
		}
		escaped = c == '\\' && !escaped
		if inString || c > ' ' {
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
