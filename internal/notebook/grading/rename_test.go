package grading

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// In each declaration, $ is an n that is renamed.
func TestRename(t *testing.T) {
	for _, text := range []string{
		"func $(x int) int { return $(x) + x.n + len(`n`) } // n",
		"func (r $) n() { $ := T{n: $}; _ = map[int]int{$: $} }",
		"type T struct { n, m $; i interface{ n() $ } }",
		"var v = $.n",
	} {
		got := rename(strings.ReplaceAll(text, "$", "n"), map[string]string{"n": "other"})
		assert.Equal(t, strings.ReplaceAll(text, "$", "other"), got)
	}
}
