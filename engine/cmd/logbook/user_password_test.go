package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestReadPassword(t *testing.T) {
	for in, want := range map[string]string{
		"secret": "", "secret\n": "", "\ufeffsecret\r\n": "", "secret\n\n": "", "secret \n": "surrounding whitespace", "\n": "no password",
		"secret\nother\n": "single line", "s\xe9cret\n": "not UTF-8", "se\x00cret": "control character",
	} {
		var notes bytes.Buffer
		got, err := readPassword(t.Context(), strings.NewReader(in), &notes)
		if err != nil {
			notes.WriteString(err.Error())
		} else {
			assert.Equal(t, "secret", strings.TrimSpace(got), "%q", in)
		}
		assert.Contains(t, notes.String(), want, "%q", in)
		assert.Equal(t, want == "", notes.Len() == 0, "%q: %s", in, notes.String())
	}
}
