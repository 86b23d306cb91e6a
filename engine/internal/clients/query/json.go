package query

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// The functions in this file find fields without parsing the rest of a document. The document must be valid.

func skipSpace(data []byte, at int) int {
	for at < len(data) && data[at] <= ' ' && (data[at] == ' ' || data[at] == '\n' || data[at] == '\t' || data[at] == '\r') {
		at++
	}
	return at
}

// skipString returns the index after the string that starts at data[at].
func skipString(data []byte, at int) int {
	for at++; at < len(data); at++ {
		switch data[at] {
		case '"':
			return at + 1
		case '\\':
			at++
		}
	}
	return len(data)
}

// skipValue returns the index after the value that starts at data[at].
func skipValue(data []byte, at int) int {
	for depth := 0; at < len(data); {
		switch data[at] {
		case '"':
			at = skipString(data, at)
			if depth == 0 {
				return at
			}
			continue
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return at
			}
			depth--
			if depth == 0 {
				return at + 1
			}
		case ',', ' ', '\n', '\t', '\r':
			if depth == 0 {
				return at
			}
		}
		at++
	}
	return len(data)
}

// members iterates over the fields of an object or the elements of an array.
type members struct {
	data        []byte   // starts with { or [
	at          int      // index of the punctuation before the next member
	name, value []byte   // name is nil in an array
	lengths     []uint16 // of the next values, as far as an outline has them
}

func (m *members) next() bool {
	data := m.data
	if m.at >= len(data) || (m.at > 0 && data[m.at] != ',') {
		return false
	}
	at := skipSpace(data, m.at+1)
	if data[0] == '{' {
		if at == len(data) || data[at] != '"' {
			return false
		}
		end := skipString(data, at)
		m.name = unquote(data[at:end])
		at = skipSpace(data, min(skipSpace(data, end)+1, len(data)))
	}
	end := at
	if len(m.lengths) > 0 {
		end, m.lengths = at+int(m.lengths[0]), m.lengths[1:]
	}
	if end == at {
		end = skipValue(data, at)
	}
	m.value, m.at = data[at:end], skipSpace(data, end)
	return end > at
}

func unquote(quoted []byte) []byte {
	if len(quoted) >= 2 && bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var s string
	_ = json.Unmarshal(quoted, &s) // the document has been validated
	return []byte(s)
}

// jsonValue converts a JSON value, which must not be empty.
func jsonValue(raw []byte) Value {
	switch raw[0] {
	case '"':
		return Value{String, unquote(raw[:skipString(raw, 0)])}
	case 'n':
		return Value{Kind: Null}
	case '{', '[':
		return Value{JSON, raw}
	case 't', 'f':
		return Value{JSON, raw[:skipValue(raw, 0)]}
	}
	return Value{Number, raw[:skipValue(raw, 0)]}
}

// maxDepth limits how far a path is followed. Every level rescans the levels below it.
const maxDepth = 32

// maxPathValues limits the values at one path, each of which takes several times its size in the record. A record of 1 MiB
// cannot reach it, but a compressed one can be 64 times as large.
const maxPathValues = 250_000

// appendFields appends the values at a path in a JSON value. Dots separate the path's names, but may also be part of a
// name. In an array, a number selects one element, as in items.0 or items[0], and a name applies to every element.
// A missing value stands for a part that lies beyond maxDepth. It stops once out has more than maxPathValues.
func appendFields(out []Value, m members, path string, depth int) []Value {
	raw := m.data
	if raw[0] != '{' && raw[0] != '[' {
		return out
	}
	if depth == maxDepth {
		return append(out, Value{})
	}
	index, afterIndex := -1, ""
	if raw[0] == '[' {
		index, afterIndex = cutIndex(path)
	}
	for i := 0; len(out) <= maxPathValues && m.next(); i++ {
		var rest string
		switch n := len(m.name); {
		case raw[0] == '[' && index < 0:
			out = appendFields(out, members{data: m.value}, path, depth+1)
			continue
		case i == index:
			rest = afterIndex
		case raw[0] == '{' && n <= len(path) && string(m.name) == path[:n]:
			rest = path[n:]
		default:
			continue
		}
		switch {
		case rest == "":
			out = append(out, jsonValue(m.value))
		case rest[0] == '.':
			out = appendFields(out, members{data: m.value}, rest[1:], depth+1)
		case rest[0] == '[' && m.value[0] == '[':
			out = appendFields(out, members{data: m.value}, rest, depth+1)
		}
	}
	return out
}

// cutIndex splits a leading 3 or [3] off a path. The index is -1 if there is none.
func cutIndex(path string) (index int, rest string) {
	digits, bracket := strings.CutPrefix(path, "[")
	rest = strings.TrimLeft(digits, "0123456789")
	if len(rest) == len(digits) {
		return -1, ""
	}
	index, err := strconv.Atoi(digits[:len(digits)-len(rest)])
	rest, closed := strings.CutPrefix(rest, "]")
	if err != nil || bracket != closed || (rest != "" && rest[0] != '.' && rest[0] != '[') {
		return -1, ""
	}
	return index, rest
}
