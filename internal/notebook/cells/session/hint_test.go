//go:build unix

package session

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// hintOf returns the first line of a message's hint, or "".
func hintOf(message string) string {
	_, hint, _ := strings.Cut(message, "\nHint: ")
	hint, _, _ = strings.Cut(hint, "\n")
	return hint
}

// assertHints checks how the hint for each cell starts.
func assertHints(t *testing.T, k *testKernel, hints map[string]string) {
	t.Helper()
	for text, want := range hints {
		got := hintOf(k.fail(text))
		assert.True(t, strings.HasPrefix(got, want) && (got == "") == (want == ""), "%q: %s", text, got)
	}
}

func TestHintsForMisplacedCode(t *testing.T) {
	t.Parallel()
	const add = "statements run below a line that has only %%. "
	assertHints(t, newKernel(t, t.TempDir()), map[string]string{
		"fmt.Println(6 * 7)":               add + "Add that line above line 1.",
		"!ls\nvar a = 1\nfor range a {\n}": add + "Add that line above line 3.",
		"func() {}()":                      add + "Add that line above line 1.",
		"x := 1\nfunc f() {}":              add + "Put the cell's imports and functions first",
		"x := 1\n%%\nprint(x)":             "line 1 is a statement. Move it below %%.",
		"func main() {}\nx := 1":           "line 2 is a statement. Move it into func main.",
		"%test\nx := 1":                    "line 2 is a statement. Move it into a test function.",
		"func f() {}\n}":                   "check the brackets up to line 2",
		"%%\nif a {\n}}\nf()":              "check the brackets up to line 4",
		"%%\nfunc f() {}":                  "the lines below %% are the body of main.",
		"%%\nimport \"os\"":                "the lines below %% are the body of main.",
		"%%\nf(":                           "",
		"%%\n6 * 7":                        "a cell does not show the value of an expression.",
	})
}

func TestCaretFollowsTabsAndMultibyteCharacters(t *testing.T) {
	p := problem{message: "bad", source: "\t\tg(\"é\",\tx)", column: 11}
	assert.Equal(t, "bad\n    g(\"é\",    x)\n              ^", p.String())
}

func TestHintFollowsItsError(t *testing.T) {
	t.Parallel()
	_, err := newClient(t).execute(Cell{Text: "var total int\n%%\ntotal = ``\nprint(totl)"})
	assert.Regexp(t, `(?s)^cannot use .*undefined: totl.*\nHint: did you mean total`, err)
}
