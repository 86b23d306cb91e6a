package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNotebookFencesNameOnlyTheLanguage(t *testing.T) {
	for _, kind := range []string{"answer", "quote"} {
		text := "Prose.\n\n```go " + kind + "\nreturn nil\n```\n"
		assert.Contains(t, toNotebook(text), "\n```go\nreturn nil\n")
		assert.Equal(t, text, toSource(toNotebook(text)))
		assert.Equal(t, text, toSource(text), "a notebook from an earlier release")
	}
}
