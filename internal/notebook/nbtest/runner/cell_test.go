package runner

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/sandbox"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTranslate(t *testing.T) {
	c := &cell{tests: []string{"TestA", "TestB"}, aliases: []string{"TestA", "TestB_Cell2"}}
	for pattern, want := range map[string]string{
		"":                  "",
		"Other":             "",
		"A/(x|y)/[/|]":      "^TestA$/(x|y)/[/|]",
		"/x":                "^TestA$/x|^TestB$/x",
		"A|^TestB_Cell2$/x": "^TestA$|^TestB$/x",
	} {
		assert.Equal(t, want, c.translate(pattern), pattern)
	}

	const replay = "go test -run '^TestB$/^x$'"
	assert.Equal(t, "go test -run '^TestB_Cell2$/^x$'", c.withAliases(replay))

	c = &cell{aliases: []string{"TestCell2"}}
	assert.Equal(t, "go test -run '^TestCell2$/^TestB$/^x$'", c.withAliases(replay))
	assert.Equal(t, "^TestB$/^x$", c.translate("^TestCell2$/^TestB$/^x$"))
}

// problemWith returns the failure of a cell that prints text, or "". Its notebook has these pieces
// of standard output, with other output between them.
func problemWith(t *testing.T, source string, pieces []string, text string) string {
	var outputs []map[string]string
	for _, piece := range pieces {
		outputs = append(outputs, map[string]string{"name": "stdout", "text": piece}, nil)
	}
	data, err := json.Marshal(map[string]any{"source": source, "outputs": outputs})
	require.NoError(t, err)
	var saved expect.Cell
	require.NoError(t, json.Unmarshal(data, &saved))

	files, err := sandbox.Prepare("", t.TempDir(), sandbox.Paths{InPlace: true})
	require.NoError(t, err)
	s := saved.Expected()
	c := &cell{stdout: s.Stdout, pieces: s.Pieces, ignore: s.Patterns, anyOrder: s.AnyOrder}
	r := &result{stdout: buffer{data: []byte(text)}}
	return c.compare(t, &kernel{scratch: "/scratch", files: files, paths: sandbox.Paths{InPlace: true}}, r)
}

func TestRedrawnLines(t *testing.T) {
	const ignoreTime, ignoreOrder = `// test: ignore pattern \d+ms`, "// test: ignore order"
	for _, c := range []struct {
		source, pieces, printed string
		problem                 string
	}{
		{"", "17 rows|90 rows\n", "\r23 rows\r61 rows\r90 rows\n", ""},
		{"", "rows: 17|90\n", "rows: 23\b\b90\n", "use no \\b"},
		{"", "rows: \n", "rows:   3\b\b\b\n", "line 1"},
		{"", "left: 500|left: 10\n", "\rleft: 100\rleft: 10\rleft: 1\n", "pad it"},
		{"", "done\n", "|\b/\bdone\n", ""},
		{"", "ab\n", "abc\b \b\n", ""},
		{"", "rows: 17|90\n", "cols: 23\b\b90\n", "line 1"},
		{"", "rows 110| done\n", "\rrows 10\rrows 11 done\n", "line 1"},
		{"", "1|2\n", "\r1\r2\r12\n", "line 1"},
		{"", "n=9|120| done\n", "n=9\b12 done\n", "line 1"},
		{"", "checking |ok\n", "checking ok\r\n", ""},
		{"", "checking |ok\n", "\rok\r\n", "line 1"},
		{"", "1|2\n", "12\n", ""},
		{"", "1 of 2|2 of 2\n", "2 of 2\n", "line 1"},
		{"", "ok\n\n", "ok\nabc\r   \r\n", ""},
		{"", "ok\n\n", "ok\nabc\b\b\n", "want: nothing"},
		{"", "done\n", "\rloading\rdone\n", "line 1"},
		{"", "3 of 3|\n", "\r2 of 3 BAD\r3 of 3\n", "line 1"},
		{"", "3 of 3| ok\n", "\r2 of 3 MISMATCH\r3 of 3 ok\n", "line 1"},
		{"", "3 of 3 B\n", "\r2 of 3 BAD\r3 of 3\n", "line 1"},
		{"", "3 of 3\n", "\r2 of 3   \r3 of 3\n", ""},
		{"", "1 of 2|2 of 2\n", "\r1 of 3\r3 of 3\n", "The cell redraws this line"},
		{"", "1 in 9ms|2 in 12ms\n", "\r1 in 5ms\r2 in 7ms\n", "add to the cell:\n// test: ignore pattern"},
		{"", "1 of 2|2 of 22026/01/01 10:00:00 a\n", "\r1 of 2\r2 of 22027/02/02 11:00:00 a\n", ""},
		{ignoreTime, "1 in 9ms|2 in 12ms\n", "\r1 in 500ms\r2 in 7ms  \n", ""},
		{ignoreTime, "1 in 9ms|2 in 12ms\n", "\r1 in 5ms\r3 in 7ms\n", "line 1"},
		{ignoreTime, "9ms rows: 1|2\n", "100ms rows: 1\b2\n", "line 1"},
		{ignoreOrder, "a 1|a 2\nb 1|b 2\n", "b 1\rb 2\na 1\ra 2\n", ""},
		{ignoreOrder, "a 1|a 2\nb 1|b 2\n", "b 1\rb 3\na 1\ra 2\n", "a line"},
	} {
		problem := problemWith(t, c.source, strings.Split(c.pieces, "|"), c.printed)
		name := fmt.Sprintf("%q for %q", c.printed, c.pieces)
		assert.Contains(t, problem, c.problem, name)
		assert.Equal(t, c.problem == "", problem == "", name)
	}
}
