package main

import (
	"strings"
	"unicode/utf16"
)

// utf16Text encodes s as UTF-16LE, optionally with a byte-order mark.
func utf16Text(s string, mark bool) string {
	var b strings.Builder
	if mark {
		s = "\ufeff" + s
	}
	for _, u := range utf16.Encode([]rune(s)) {
		b.Write([]byte{byte(u), byte(u >> 8)})
	}
	return b.String()
}
