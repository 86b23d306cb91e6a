package query

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode/utf8"
)

// maxNesting is the depth beyond which package encoding/json rejects a document.
const maxNesting = 10_000

// outline has the lengths of the values of a document's first members, so that a search for a field need not scan them
// again. A length that is unknown or too large is 0.
type outline [32]uint16

// validate reports whether data is valid JSON in UTF-8, and if not, at which index it stops being so. It fills in lengths,
// which may be nil. A field filter validates every record, for which json.Valid is too slow.
func validate(data []byte, lengths *outline) (at int, ok bool) {
	if at = validValue(data, skipSpace(data, 0), 0, lengths); at < 0 {
		return ^at, false
	}
	at = skipSpace(data, at)
	return at, at == len(data)
}

// The functions below return the index after the part of JSON's grammar that starts at data[at]. If it is invalid, they
// return the bitwise complement of the index of the fault, which is negative.

func validValue(data []byte, at, depth int, lengths *outline) int {
	if at == len(data) {
		return ^at
	}
	switch data[at] {
	case '"':
		return validString(data, at)
	case '{':
		return validContainer(data, at, '}', depth, lengths)
	case '[':
		return validContainer(data, at, ']', depth, lengths)
	case 't':
		return validWord(data, at, "true")
	case 'f':
		return validWord(data, at, "false")
	case 'n':
		return validWord(data, at, "null")
	}
	return validNumber(data, at)
}

func isAt(data []byte, at int, c byte) bool { return uint(at) < uint(len(data)) && data[at] == c }

func validContainer(data []byte, at int, closing byte, depth int, lengths *outline) int {
	if depth == maxNesting {
		return ^at
	}
	if at = skipSpace(data, at+1); isAt(data, at, closing) {
		return at + 1
	}
	for i := 0; ; i++ {
		if closing == '}' {
			if !isAt(data, at, '"') {
				return ^at
			}
			if at = validString(data, at); at < 0 {
				return at
			}
			if at = skipSpace(data, at); !isAt(data, at, ':') {
				return ^at
			}
			at = skipSpace(data, at+1)
		}
		end := validValue(data, at, depth+1, nil)
		if end < 0 {
			return end
		}
		if lengths != nil && i < len(lengths) && end-at < 1<<16 {
			lengths[i] = uint16(end - at)
		}
		if at = skipSpace(data, end); isAt(data, at, closing) {
			return at + 1
		}
		if !isAt(data, at, ',') {
			return ^at
		}
		at = skipSpace(data, at+1)
	}
}

func validString(data []byte, at int) int {
	for at++; at < len(data); {
		if len(data)-at >= 8 {
			special := specialBytes(binary.LittleEndian.Uint64(data[at:]))
			if special == 0 {
				at += 8
				continue
			}
			at += bits.TrailingZeros64(special) / 8
		}
		switch c := data[at]; {
		case c == '"':
			return at + 1
		case c == '\\':
			if at = validEscape(data, at); at < 0 {
				return at
			}
		case c >= ' ' && c < utf8.RuneSelf:
			at++
		default:
			_, size := utf8.DecodeRune(data[at:])
			if size < 2 { // a control character or invalid UTF-8
				return ^at
			}
			at += size
		}
	}
	return ^at
}

// specialBytes looks at eight bytes at once. The lowest bit that it sets belongs to the first quote, backslash, control
// character or byte beyond ASCII.
func specialBytes(x uint64) uint64 {
	const ones = 0x0101010101010101
	return (((x ^ ones*'"') - ones) | ((x ^ ones*'\\') - ones) | (x - ones*' ') | x) & (ones * 0x80)
}

func validEscape(data []byte, at int) int {
	allowed, end := `"\/bfnrt`, at+2
	if isAt(data, at+1, 'u') {
		allowed, at, end = "0123456789abcdefABCDEF", at+1, at+6
	}
	for at++; at < end; at++ {
		if at == len(data) || strings.IndexByte(allowed, data[at]) < 0 {
			return ^at
		}
	}
	return end
}

func validWord(data []byte, at int, word string) int {
	if end := at + len(word); end <= len(data) && string(data[at:end]) == word {
		return end
	}
	return ^at
}

func validNumber(data []byte, at int) int {
	if data[at] == '-' {
		at++
	}
	if isAt(data, at, '0') {
		at++
	} else {
		at = validDigits(data, at)
	}
	if isAt(data, at, '.') {
		at = validDigits(data, at+1)
	}
	if isAt(data, at, 'e') || isAt(data, at, 'E') {
		at++
		if isAt(data, at, '+') || isAt(data, at, '-') {
			at++
		}
		at = validDigits(data, at)
	}
	return at
}

func validDigits(data []byte, at int) int {
	end := at
	for end < len(data) && data[end]-'0' <= 9 {
		end++
	}
	if end == at {
		return ^at
	}
	return end
}
