package terminal

import (
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
)

type writes []string

func (w *writes) Write(data []byte) (int, error) {
	*w = append(*w, string(data))
	return len(data), nil
}

func TestNoWriteSplitsACharacter(t *testing.T) {
	text := strings.Repeat("a€é😀", 20000)
	var byBytes, byBuffers writes
	copyText(&byBytes, iotest.OneByteReader(strings.NewReader(text)), unfinishedFrame)
	copyText(&byBuffers, strings.NewReader(text), unfinishedCharacter)

	for _, w := range []writes{byBytes, byBuffers} {
		assert.Equal(t, text, strings.Join(w, ""))
		for _, piece := range w {
			assert.True(t, utf8.ValidString(piece))
		}
	}
}

func TestInvalidTextIsNotLost(t *testing.T) {
	for _, text := range []string{"a\xe2\x82", "\xff\xe2a\x82\x82\x82\x82", "\xf0\x9f\x98"} {
		var w writes
		copyText(&w, iotest.OneByteReader(strings.NewReader(text)), unfinishedCharacter)
		assert.Equal(t, text, strings.Join(w, ""))
	}
}

func TestStackFrameIsOneWrite(t *testing.T) {
	var w writes
	copyText(&w, iotest.OneByteReader(strings.NewReader("f\n\t/a.go:12 +0x1\n\tb\t")), unfinishedFrame)
	assert.Equal(t, writes{"f", "\n", "\t/a.go:12 +0x1\n", "\tb", "\t"}, w)
}
