package query

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// maxNesting is the depth beyond which package encoding/json rejects a document.
const maxNesting = 10_000

// validate reports whether data is valid JSON in UTF-8, and if not, at which index it stops being so. A field filter
// validates every record, for which json.Valid is too slow.
func validate(data []byte) (at int, ok bool) {
	v := validator{data: data}
	ok = v.value(0) && v.at == len(data)
	return v.at, ok
}

// validator has a method for each part of JSON's grammar, which consumes that part or reports false.
type validator struct {
	data []byte
	at   int
}

func (v *validator) take(c byte) bool {
	if v.at < len(v.data) && v.data[v.at] == c {
		v.at++
		return true
	}
	return false
}

func (v *validator) space() { v.at = skipSpace(v.data, v.at) }

func (v *validator) value(depth int) (ok bool) {
	v.space()
	if v.at == len(v.data) {
		return false
	}
	switch v.data[v.at] {
	case '"':
		ok = v.text()
	case '{':
		ok = v.container('}', depth)
	case '[':
		ok = v.container(']', depth)
	case 't':
		ok = v.word("true")
	case 'f':
		ok = v.word("false")
	case 'n':
		ok = v.word("null")
	default:
		ok = v.number()
	}
	if ok {
		v.space()
	}
	return ok
}

func (v *validator) container(end byte, depth int) bool {
	if depth == maxNesting {
		return false
	}
	v.at++
	v.space()
	if v.take(end) {
		return true
	}
	for {
		if (end == '}' && !v.name()) || !v.value(depth+1) {
			return false
		}
		if !v.take(',') {
			return v.take(end)
		}
	}
}

func (v *validator) name() bool {
	v.space()
	if !v.text() {
		return false
	}
	v.space()
	return v.take(':')
}

// isPlain marks the bytes that stand for themselves in a string.
var isPlain = func() (plain [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		plain[c] = c != '"' && c != '\\'
	}
	return plain
}()

func (v *validator) text() bool {
	if !v.take('"') {
		return false
	}
	for {
		data, at := v.data, v.at
		for at < len(data) && isPlain[data[at]] {
			at++
		}
		v.at = at
		if v.take('"') {
			return true
		}
		if v.take('\\') {
			if !v.escape() {
				return false
			}
			continue
		}
		_, size := utf8.DecodeRune(data[at:])
		if size < 2 { // the end, a control character or invalid UTF-8
			return false
		}
		v.at += size
	}
}

func (v *validator) escape() bool {
	if !v.take('u') {
		return v.oneOf(`"\/bfnrt`)
	}
	for range 4 {
		if !v.oneOf("0123456789abcdefABCDEF") {
			return false
		}
	}
	return true
}

func (v *validator) oneOf(set string) bool {
	return v.at < len(v.data) && strings.IndexByte(set, v.data[v.at]) >= 0 && v.take(v.data[v.at])
}

func (v *validator) word(w string) bool {
	if !bytes.HasPrefix(v.data[v.at:], []byte(w)) {
		return false
	}
	v.at += len(w)
	return true
}

func (v *validator) number() bool {
	v.take('-')
	if !v.take('0') && !v.digits() {
		return false
	}
	if v.take('.') && !v.digits() {
		return false
	}
	if v.take('e') || v.take('E') {
		v.oneOf("+-")
		return v.digits()
	}
	return true
}

func (v *validator) digits() bool {
	start := v.at
	for v.at < len(v.data) && v.data[v.at]-'0' <= 9 {
		v.at++
	}
	return v.at > start
}
