package main

import (
	"errors"
	"unicode/utf8"

	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// decodeText decodes UTF-8, or UTF-16 with a byte-order mark.
func decodeText(data []byte) (string, error) {
	text, _, err := transform.Bytes(utf.BOMOverride(transform.Nop), data)
	if err != nil || !utf8.Valid(text) {
		return "", errors.New("the file is not UTF-8; save it as UTF-8")
	}
	return string(text), nil
}
