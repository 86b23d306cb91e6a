package runner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// cellWithPieces returns the cell of a test whose notebook has these pieces of a stream, with other
// output between them.
func cellWithPieces(t *testing.T, source, stream string, pieces []string) *notebookCell {
	var outputs []map[string]string
	for _, text := range pieces {
		outputs = append(outputs, map[string]string{"name": stream, "text": text}, nil)
	}
	return cellFromJSON(t, map[string]any{"source": source, "outputs": outputs})
}

func cellFromJSON(t *testing.T, cell map[string]any) *notebookCell {
	data, err := json.Marshal(cell)
	require.NoError(t, err)
	var saved NotebookFileCell
	require.NoError(t, json.Unmarshal(data, &saved))

	s := saved.Expected()
	return &notebookCell{
		stdout: s.Stdout, stderr: s.Stderr, pieces: s.Pieces,
		ignore: s.Patterns, anyOrder: s.AnyOrder,
	}
}

// difference is a quick problemWith, for a cell without rules.
func difference(c *notebookCell, stream, text string) string {
	printed := NotebookOutput{Stdout: text}
	if stream == "stderr" {
		printed = NotebookOutput{Stderr: text}
	}
	return c.want().difference(c.comparable(printed), false)
}

// problemWith returns the failure of a cell that prints text to its standard output, or "".
func problemWith(c *notebookCell, text string) string {
	var r notebookResult
	r.stdout.data = []byte(text)
	files := &notebookFiles{notebookPlan: &notebookPlan{}, root: "/scratch/files"}
	return c.compare(&notebookKernel{scratch: "/scratch", files: files}, &r)
}

// renderInLab renders a line as JupyterLab 4 does. It counts in UTF-16, and its backspace deletes
// on both sides of the cursor.
func renderInLab(raw string) string {
	var line []uint16
	column := 0
	for _, unit := range utf16.Encode([]rune(raw)) {
		switch {
		case unit == '\r' || (unit == '\b' && column == 0):
			column = 0
		case unit == '\b':
			line = slices.Delete(line, column-1, min(column+1, len(line)))
			column--
		case column < len(line):
			line[column] = unit
			column++
		default:
			line = append(line, unit)
			column++
		}
	}
	return string(utf16.Decode(line))
}

func savedByLab(piece string) string {
	lines := strings.Split(piece, "\n")
	for i, line := range lines {
		lines[i] = renderInLab(line)
	}
	return strings.Join(lines, "\n")
}

// JupyterLab 4.6.6 saved these.
func TestRenderInLab(t *testing.T) {
	for raw, want := range map[string]string{
		"\r🚚 loading file 2\r✅ loaded": "✅ loadedng file 2",
		"abc\b\b\b":                    "",
		"\b\b10\b\b11":                 "11",
		"abcdef\rxy\b":                 "xdef",
		"abc\b \b":                     "ab",
	} {
		assert.Equal(t, want, renderInLab(raw), "%q", raw)
	}
}

// Each style is a list of writes, in which # is the final count. Other output may follow any write.
// No wrong count passes. The right one may fail if JupyterLab has not saved its whole final state.
func TestRedrawnLinesWhereverTheyAreInterrupted(t *testing.T) {
	reliable := []string{
		"\r9 of 11|\r10 of 11|\r# of 11|\n",
		"9 of 11\r|10 of 11\r|# of 11\r|\n",
		"\r9|\r10|\r#|\r\n",
		"\rloading a long name|\r                   \r|rows: #\n",
		"\r\x1b[K9 rows|\r\x1b[K10 rows|\r\x1b[K# rows|\n",
		"\r9|\r#\n|\r1|\r2\n",
	}
	for _, style := range append(reliable,
		"\r|rows: |9|\r|rows: |#| done\n",
		"\rstep 9...| ok|\rstep #...| ok|\n",
		"\rloading a long name|\r                   \r|rows: #| ok\n",
		"\rloading a long name|\r# rows|\n",
		"\x1b[2K\r9 rows so far|\x1b[2K\r10 rows so far|\x1b[2K\r# rows|\n",
		"\r🚚 9 files|\r🚚 10 files|\r✅ # files|\n",
		"rows: |8|\b9|\b10|\b\b#|\n",
		"rows: | 9%\b\b\b|10%\b\b\b|#%|\n",
		"# rows -|\b/|\b-|\b \b|\n",
		"# rows -|\b./|\b.-|\b./|\bdone\n",
		"a 1|\b2| b 10|\b\b#|\n",
	) {
		writes := strings.Split("before\n"+strings.ReplaceAll(style, "#", "11")+"after\n", "|")
		printed := strings.Join(writes, "")
		wrong := []string{
			strings.Replace(printed, "before", "other", 1),
			strings.Replace(printed, "after", "other", 1),
			printed + "\rmore",
		}
		for _, count := range []string{"10", "12", "111", "911", "1011"} {
			changed := strings.NewReplacer("#", count, "|", "").Replace(style)
			wrong = append(wrong, "before\n"+changed+"after\n")
		}

		for cuts := range 1 << (len(writes) - 1) {
			raw := []string{writes[0]}
			for i, write := range writes[1:] {
				if cuts&(1<<i) != 0 {
					raw = append(raw, "")
				}
				raw[len(raw)-1] += write
			}
			var inLab []string
			for _, piece := range raw {
				inLab = append(inLab, savedByLab(piece))
			}

			stream := []string{"stdout", "stderr"}[cuts%2]
			for _, pieces := range [][]string{raw, inLab} {
				c := cellWithPieces(t, "", stream, pieces)
				if slices.Contains(reliable, style) {
					assert.Empty(t, difference(c, stream, printed), "%q", pieces)
				}
				for _, text := range wrong {
					assert.NotEmpty(t, difference(c, stream, text), "%q passes for %q", text, pieces)
				}
			}
		}
	}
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
		cell := cellWithPieces(t, c.source, "stdout", strings.Split(c.pieces, "|"))
		problem := problemWith(cell, c.printed)
		name := fmt.Sprintf("%q for %q", c.printed, c.pieces)
		assert.Contains(t, problem, c.problem, name)
		assert.Equal(t, c.problem == "", problem == "", name)
	}
}

func TestDisplayWithinARedrawnLine(t *testing.T) {
	for _, pieces := range []string{"1 of 3|2 of 3|3 of 3\n", "\r1 of 3|\r2 of 3|\r3 of 3\n"} {
		c := cellWithPieces(t, "", "stdout", strings.Split(pieces, "|"))
		c.displays = []string{"a\ntable"}
		assert.Empty(t, difference(c, "stdout", "\r1 of 3a\ntable\n\r2 of 3\r3 of 3\n"))
		assert.NotEmpty(t, difference(c, "stdout", "\r1 of 3a\ntable\n\r2 of 3\n"))
		assert.NotEmpty(t, difference(c, "stdout", "\r1 of 3\r2 of 3\r3 of 3\n"))
	}
}

func TestPanicAfterARedrawnLine(t *testing.T) {
	c := &notebookCell{mustFail: true, stderr: "panic: row 2"}
	assert.Empty(t, difference(c, "stderr", "1 of 3\rpanic: row 2\n\ngoroutine 1"))
	assert.NotEmpty(t, difference(c, "stderr", "1 of 3\rpanic: row 3\n\ngoroutine 1"))
}

func TestPanicWithACarriageReturn(t *testing.T) {
	const message = "panic: bad value abc\r in row 1\n\ngoroutine 1"
	c := &notebookCell{mustFail: true, stderr: NotebookOutput{Stderr: message}.normalize(true).Stderr}
	for _, before := range []string{"", "\r1 of 3\n", "1 of 3\r"} {
		assert.Empty(t, difference(c, "stderr", before+message))
		assert.NotEmpty(t, difference(c, "stderr", before+strings.Replace(message, "1", "2", 1)))
	}
}
