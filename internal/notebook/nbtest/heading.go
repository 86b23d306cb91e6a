package nbtest

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

var markdownLink = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)

// LastHeading returns the last heading in Markdown text, without the targets of its links, or fallback if there is none.
func LastHeading(text, fallback string) string {
	inside := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "```") {
			inside = !inside
		}
		if level, heading, ok := strings.Cut(strings.TrimSpace(line), " "); ok && !inside && level != "" && strings.Trim(level, "#") == "" {
			fallback = markdownLink.ReplaceAllString(heading, "$1")
		}
	}
	return fallback
}

// CamelCase turns a heading into a part of a test's name: "Torn writes" gives TornWrites.
func CamelCase(heading string) (name string) {
	for _, word := range strings.FieldsFunc(strings.ReplaceAll(heading, "'", ""), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		first, size := utf8.DecodeRuneInString(word)
		name += string(unicode.ToUpper(first)) + word[size:]
	}
	return name
}
