package label

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVisible(t *testing.T) {
	for s, want := range map[string]string{
		"":               "",
		`{"to": "Köln"}`: `{"to": "Köln"}`,
		"a ":             `"a "`,
		" a":             `" a"`,
		"a  b":           `"a  b"`,
		"a\n":            `"a\n"`,
		"\x00\xff":       `"\x00\xff"`,
		"\ufeffa":        `"\ufeffa"`,
		"a\u00a0b":       `"a\u00a0b"`,
	} {
		assert.Equal(t, want, Visible(s))
	}
}

func TestShortenKeepsLabelsDistinct(t *testing.T) {
	prefix := strings.Repeat("é", 19)
	assert.Equal(t, prefix+"1", Shorten(prefix+"1", 20))

	first, second := Shorten(prefix+"01", 20), Shorten(prefix+"02", 20)
	assert.Regexp(t, "^é{11}…[0-9a-f]{8}$", first)
	assert.NotEqual(t, first, second)
}

func TestWidthDependsOnTheLetters(t *testing.T) {
	assert.Less(t, Width("ill", 12), Width("one", 12))
	assert.Less(t, Width("one", 12), Width("WWW", 12))
	assert.GreaterOrEqual(t, Width("東京都", 12), 36)
}
