// Package label prepares text for pictures, so that different labels never look the same.
package label

import (
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Visible returns s, or s in Go's quoted form if a picture would hide a part of it: invalid UTF-8,
// a character that does not print, or a space at either end or after another space.
func Visible(s string) string {
	isHidden := func(r rune) bool { return !unicode.IsPrint(r) }
	if !utf8.ValidString(s) || strings.ContainsFunc(s, isHidden) ||
		strings.Trim(s, " ") != s || strings.Contains(s, "  ") {
		return strconv.Quote(s)
	}
	return s
}

// Shorten returns s if it has at most limit characters. Otherwise it replaces the end of s with a
// checksum, to make it that long. limit must be at least 10.
func Shorten(s string, limit int) string {
	if utf8.RuneCountInString(s) <= limit {
		return s
	}
	return fmt.Sprintf("%.*s…%s", limit-9, s, Checksum([]byte(s)))
}

// Checksum returns eight hex digits, which tell apart values that are not shown whole.
func Checksum(value []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(value)) }

// Width estimates how many pixels s takes in a sans-serif font of the given size. The reader's
// system chooses the font, so the estimate is for a wide one, such as DejaVu Sans.
func Width(s string, fontSize int) int {
	hundredths := 0 // of the font size
	for _, r := range s {
		switch {
		case r >= 0x2e80: // East Asian scripts and emoji
			hundredths += 125
		case strings.ContainsRune("MWmw@%…", r):
			hundredths += 100
		case strings.ContainsRune(" ,.:;/'|!()[]-fijlrtI", r):
			hundredths += 37
		case unicode.IsUpper(r) || unicode.IsSymbol(r):
			hundredths += 76
		default:
			hundredths += 64
		}
	}
	return (hundredths*fontSize + 99) / 100
}
