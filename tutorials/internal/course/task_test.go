package course

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestParseTask(t *testing.T) {
	const source = "# 90\n\n## Exercise: a half\n\nHalve a *[number](../n.md)*, not `a*b*c` or `f[int](x)`.\n\n" +
		"Without Jupyter, edit it.\n\n<details>\n<summary>Hint 1</summary>\n\n**Divide.**\n\n</details>\n\n" +
		"```go answer\nfunc half()\n```\n\n## Build it\n\n<summary>Hint 1</summary>Of the step.</details>\n"
	want := Task{"a half", "Halve a number, not `a*b*c` or `f[int](x)`.", []string{"Divide."}, "func half()"}

	for _, text := range []string{source, strings.ReplaceAll(source, "\n", "\r\n")} {
		task, ok := ParseTask(text)
		assert.True(t, ok)
		assert.Equal(t, want, task)
	}
}

func TestWrap(t *testing.T) {
	for text, want := range map[string]string{
		"one two three":         "one two\nthree",
		"éééé éééé\n\nb":        "éééé éééé\n\nb",
		"- one two three":       "- one two\n  three",
		"  one two three":       "  one two\n  three",
		"a incomprehensibility": "a\nincomprehensibility",
	} {
		assert.Equal(t, want, Wrap(text, 9))
	}
}
