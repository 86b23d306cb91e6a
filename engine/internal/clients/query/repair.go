package query

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MemoryLimit returns how many bytes of JSON and working memory the decoding of one key or value may take.
func MemoryLimit(storedBytes int) int { return min(max(64*storedBytes, 1<<20), 32<<20) }

// ErrTooLarge is wrapped by the error for a key or value that exceeds MemoryLimit.
var ErrTooLarge = errors.New("it is too large to decode")

// TooLarge returns the error for a key or value of a size that exceeds MemoryLimit.
func TooLarge(storedBytes int) error {
	return fmt.Errorf("%w: its %d bytes need more than the limit of %d KiB", ErrTooLarge, storedBytes, MemoryLimit(storedBytes)>>10)
}

// ReadJSON returns data if it is valid JSON. Otherwise it returns a copy without the departures from JSON that common
// writers make:
//
//   - A byte-order mark and trailing zero bytes are dropped, and UTF-16 with a mark is converted.
//   - NaN, Infinity and -Infinity become strings.
//   - In a string, a control character is escaped, and a byte that is not UTF-8 is read as Latin-1.
func ReadJSON(data []byte) (valid []byte, repaired bool, err error) {
	return readJSON(data, &outline{})
}

func readJSON(data []byte, lengths *outline) (valid []byte, repaired bool, err error) {
	if _, ok := validate(data, lengths); ok {
		return data, false, nil
	}
	limit := MemoryLimit(len(data))
	fixed := repair(bytes.TrimRight(toUTF8(data), "\x00"), limit)
	*lengths = outline{}
	switch at, ok := validate(fixed, lengths); {
	case len(fixed) > limit:
		return nil, false, TooLarge(len(data))
	case ok:
		return fixed, true, nil
	case at == len(fixed):
		return nil, false, errTruncated
	default:
		return nil, false, fmt.Errorf("invalid JSON at %q", fixed[at:min(at+16, len(fixed))])
	}
}

var errTruncated = errors.New("invalid JSON: it ends too early")

// startsLikeJSON reports whether data starts like an object or an array, in any encoding that ReadJSON accepts.
func startsLikeJSON(data []byte) bool {
	if len(data) > 0 && data[0] == '{' {
		return true
	}
	data = toUTF8(data)
	at := skipSpace(data, 0)
	return at < len(data) && (data[at] == '{' || data[at] == '[')
}

// IsJSON reports whether data is an object or an array that ReadJSON accepts.
func IsJSON(data []byte) bool {
	if !startsLikeJSON(data) {
		return false
	}
	_, _, err := ReadJSON(data)
	return err == nil
}

// toUTF8 drops a byte-order mark, and converts UTF-16 that has one.
func toUTF8(data []byte) []byte {
	if len(data) == 0 || data[0] < 0xef {
		return data // no mark starts with this byte, so a search need not copy every record
	}
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // it replaces bad input
	return text
}

// repair rewrites the tokens that ReadJSON describes. It stops once the result exceeds the limit.
func repair(data []byte, limit int) []byte {
	out := make([]byte, 0, min(len(data), limit)+16)
	for inString := false; len(data) > 0 && len(out) <= limit; {
		r, size := utf8.DecodeRune(data)
		switch word := nonFiniteWord(data); {
		case !inString && word != "":
			out, size = appendQuoted(out, word), len(word)
		case inString && r == '\\':
			size = min(2, len(data))
			out = append(out, data[:size]...)
		case inString && r < ' ':
			out = fmt.Appendf(out, `\u%04x`, r)
		case inString && r == utf8.RuneError && size == 1:
			out = utf8.AppendRune(out, rune(data[0]))
		default:
			inString = inString != (r == '"')
			out = append(out, data[:size]...)
		}
		data = data[size:]
	}
	return out
}

// nonFiniteWord returns the name of a number that JSON lacks, if data starts with one.
func nonFiniteWord(data []byte) string {
	for _, word := range [...]string{"NaN", "Infinity", "-Infinity"} {
		if data[0] == word[0] && bytes.HasPrefix(data, []byte(word)) {
			return word
		}
	}
	return ""
}
