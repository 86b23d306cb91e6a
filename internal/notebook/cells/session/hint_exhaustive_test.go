//go:build unix && exhaustive

package session

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestHintsForTheSignsOfADiff(t *testing.T) {
	t.Parallel()
	assertHints(t, newKernel(t, t.TempDir()), map[string]string{
		"%%\n+cluster := 1\nprint(cluster)":     "line 2 starts with +",
		"%%\n\t+\tprint(1)":                     "line 2 starts with +",
		"+func f() {}":                          "line 1 starts with +",
		"%%\n-print(1)":                         "line 2 starts with -",
		"var a = struct{ A int }{\n+\tA: 1,\n}": "line 2 starts with +",
		"var a = []string{\n-1,\n}":             "",
	})
}

func TestHintForAnUnusedDotImport(t *testing.T) {
	t.Parallel()
	assert.Contains(t, newKernel(t, t.TempDir()).fail(`import . "unicode/utf8"`), "\n    %rm .~unicode/utf8")
}
