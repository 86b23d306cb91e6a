package expect

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// cellWithPieces returns the comparison for a notebook that has these pieces of a stream, with
// other output between them.
func cellWithPieces(t *testing.T, stream string, pieces []string) Comparison {
	var outputs []map[string]string
	for _, text := range pieces {
		outputs = append(outputs, map[string]string{"name": stream, "text": text}, nil)
	}
	data, err := json.Marshal(map[string]any{"outputs": outputs})
	require.NoError(t, err)
	var saved Cell
	require.NoError(t, json.Unmarshal(data, &saved))
	return Comparison{Want: saved.Expected().Output}
}

// difference returns the failure of a cell that prints text to a stream, or "".
func difference(c Comparison, stream, text string) string {
	printed := Output{Stdout: text}
	if stream == "stderr" {
		printed = Output{Stderr: text}
	}
	return c.Want.difference(c.comparable(printed), false)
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
				c := cellWithPieces(t, stream, pieces)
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

func TestDisplayWithinARedrawnLine(t *testing.T) {
	for _, pieces := range []string{"1 of 3|2 of 3|3 of 3\n", "\r1 of 3|\r2 of 3|\r3 of 3\n"} {
		c := cellWithPieces(t, "stdout", strings.Split(pieces, "|"))
		c.Want.Displays = []string{"a\ntable"}
		assert.Empty(t, difference(c, "stdout", "\r1 of 3a\ntable\n\r2 of 3\r3 of 3\n"))
		assert.NotEmpty(t, difference(c, "stdout", "\r1 of 3a\ntable\n\r2 of 3\n"))
		assert.NotEmpty(t, difference(c, "stdout", "\r1 of 3\r2 of 3\r3 of 3\n"))
	}
}

func TestPanicAfterARedrawnLine(t *testing.T) {
	c := Comparison{MustFail: true, Want: Output{Stderr: "panic: row 2"}}
	assert.Empty(t, difference(c, "stderr", "1 of 3\rpanic: row 2\n\ngoroutine 1"))
	assert.NotEmpty(t, difference(c, "stderr", "1 of 3\rpanic: row 3\n\ngoroutine 1"))
}

func TestPanicWithACarriageReturn(t *testing.T) {
	const message = "panic: bad value abc\r in row 1\n\ngoroutine 1"
	c := Comparison{MustFail: true, Want: Output{Stderr: message}.normalize(true)}
	for _, before := range []string{"", "\r1 of 3\n", "1 of 3\r"} {
		assert.Empty(t, difference(c, "stderr", before+message))
		assert.NotEmpty(t, difference(c, "stderr", before+strings.Replace(message, "1", "2", 1)))
	}
}
