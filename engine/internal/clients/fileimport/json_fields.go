package fileimport

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"iter"
	"strings"
)

// objectFields iterates over the fields of a JSON object in order, yielding each name and raw value. The input must be valid
// JSON without white space; if it is not an object, it yields nothing. Unlike decoding into a map, it keeps
// repeated names and does not allocate.
func objectFields(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		if len(object) == 0 || object[0] != '{' {
			return
		}
		for at := 1; at < len(object)-1; {
			colon := skipValue(object, at)
			end := skipValue(object, colon+1)
			if !yield(valueText(object[at:colon]), object[colon+1:end]) {
				return
			}
			at = end + 1
		}
	}
}

// skipValue returns the index of the punctuation that follows the value at data[at].
func skipValue(data []byte, at int) int {
	for depth := 0; ; at++ {
		switch data[at] {
		case '"':
			for at++; data[at] != '"'; at++ {
				if data[at] == '\\' {
					at++
				}
			}
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth < 0 {
				return at
			}
		case ',', ':':
			if depth == 0 {
				return at
			}
		}
	}
}

// valueText returns the content of a valid JSON string, nil for null, and any other value unchanged.
func valueText(value []byte) []byte {
	switch {
	case value[0] == 'n':
		return nil
	case value[0] != '"':
		return value
	case bytes.IndexByte(value, '\\') < 0:
		return value[1 : len(value)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, value) // it replaces what is not valid UTF-8
	return text
}

// findField looks up a field of a JSON object and returns its raw value, or nil. If no name matches exactly, it
// ignores case and treats dots as nesting, as in user.id.
func findField(object []byte, path string) (fallback []byte) {
	for name, value := range objectFields(object) {
		switch n := len(name); {
		case string(name) == path:
			return value
		case fallback != nil || n > len(path) || !strings.EqualFold(string(name), path[:n]):
		case n == len(path):
			fallback = value
		case path[n] == '.':
			fallback = findField(value, path[n+1:])
		}
	}
	return fallback
}

func fieldText(object []byte, path string) ([]byte, error) {
	if value := findField(object, path); value != nil {
		return valueText(value), nil
	}
	var names []string
	for name := range objectFields(object) {
		names = append(names, string(name))
	}
	if object[0] == '[' {
		return nil, fmt.Errorf(`no field %q, because the JSON value is an array; use the "documents" format to read each element as a record`, path)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("no field %q in the JSON value %.40s", path, object)
	}
	return nil, fmt.Errorf("no field %q; the fields are %.400s", path, quoteAll(names))
}
