// Package printable decides whether bytes are shown as text or as hex.
package printable

import (
	"bytes"
	"encoding/hex"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// IsText reports whether b is UTF-8 with no control characters other than tabs and line breaks. The check for control
// characters is needed because binary data, such as a short Avro message, is often valid UTF-8.
func IsText(b []byte) bool {
	return utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r' })
}

// Quote returns b on one line: null for nil, a Go string literal for text, and hex with a 0x prefix otherwise.
func Quote(b []byte) string {
	switch s := string(b); {
	case b == nil:
		return "null"
	case !IsText(b):
		return "0x" + hex.EncodeToString(b)
	case bytes.ContainsRune(b, '"') && strconv.CanBackquote(s):
		return "`" + s + "`"
	default:
		return strconv.Quote(s)
	}
}
