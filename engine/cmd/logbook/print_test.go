package main

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A client-chosen name must not inject terminal escape sequences.
func TestTablesHaveNoControlCharacters(t *testing.T) {
	var out strings.Builder
	require.NoError(t, (&globalFlags{}).print(&out, nil, func(w io.Writer) {
		fmt.Fprintf(w, "%s\t%s\n", "\x1b]0;title\a", "é\u009b日本\xff\r")
	}))
	assert.Equal(t, "\\x1b]0;title\\x07  é\\x9b日本\ufffd\\x0d\n", out.String())
}
