package workbench

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/label"
)

// Table cells that exceed these limits are truncated, and end in a checksum of the whole value.
const (
	maxCellRunes = 200
	maxCellBytes = 32 // maximum number of bytes shown for a binary value
)

type table struct {
	caption string
	columns []string
	rows    [][]cell
}

type cell struct {
	text  string
	style string  // inline CSS; must never contain record data
	bar   float64 // width of a background bar, as a fraction of the cell
}

const (
	textStyle   = "text-align:left;white-space:pre"
	longStyle   = "text-align:left;white-space:pre-wrap;overflow-wrap:anywhere;min-width:24em"
	numberStyle = "text-align:right;white-space:pre"
	absentStyle = textStyle + ";font-style:italic;opacity:.6"
	hexStyle    = textStyle + ";font-family:monospace"
)

func textCell(s string) cell {
	switch n := utf8.RuneCountInString(s); {
	case n > maxCellRunes:
		return cell{text: fmt.Sprintf("%.*s%s", maxCellRunes, s, describeWhole([]byte(s))), style: longStyle}
	case n > 48:
		return cell{text: s, style: longStyle}
	}
	return cell{text: s, style: textStyle}
}

// describeWhole returns the end of a truncated cell.
func describeWhole(value []byte) string {
	size := formatCount(int64(len(value)), "byte")
	return fmt.Sprintf("… (%s, checksum %s)", size, label.Checksum(value))
}

var (
	// misleadingString matches a string that would read as another string or another kind of cell.
	misleadingString = regexp.MustCompile(`^(null|\(missing\)|0x([0-9a-f]{2})+)$|^ | $`)

	jsonNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)
)

// stringCell is like textCell, but quotes a string that would be misread.
func stringCell(s string) cell {
	if misleadingString.MatchString(s) {
		s = strconv.Quote(s)
	}
	return textCell(s)
}

// fieldCell is like valueCell for a field of a JSON value, where the string "1" is not the number 1.
func fieldCell(v query.Value) cell {
	if v.Kind == query.String && jsonNumber.Match(v.Data) {
		return textCell(strconv.Quote(v.String()))
	}
	return valueCell(v)
}

func numberCell[N int | int32 | int64](n N) cell {
	return cell{text: strconv.FormatInt(int64(n), 10), style: numberStyle}
}

func valueCell(v query.Value) cell {
	switch v.Kind {
	case query.Missing:
		return cell{}
	case query.Null:
		return cell{text: "null", style: absentStyle}
	case query.String:
		return stringCell(v.String())
	case query.Binary:
		if len(v.Data) > maxCellBytes {
			return cell{text: fmt.Sprintf("%#x%s", v.Data[:maxCellBytes], describeWhole(v.Data)), style: hexStyle}
		}
		return cell{text: v.String(), style: hexStyle}
	}
	c := textCell(v.String())
	if v.Kind == query.Number {
		c.style = numberStyle
	}
	return c
}

// escapeControls makes line breaks, terminal escapes and text direction overrides visible.
func escapeControls(s string) string {
	var out strings.Builder
	for _, r := range s {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

func escapeHTML(s string) string { return html.EscapeString(escapeControls(s)) }

func renderTables(tables ...table) view {
	var rich, text []string
	for _, t := range tables {
		rich, text = append(rich, t.renderHTML()), append(text, t.renderText())
	}
	return view{mime: protocol.MIMETextHTML, rich: strings.Join(rich, "\n"), text: strings.Join(text, "\n\n")}
}

func (t table) renderHTML() string {
	var b strings.Builder
	// These CSS classes stop Jupyter's MathJax from rendering text between dollar signs as math.
	fmt.Fprintf(&b, `<div class="tex2jax_ignore mathjax_ignore" style="overflow-x:auto"><p style="margin:.5em 0">%s</p>`, escapeHTML(t.caption))
	if len(t.rows) == 0 {
		return b.String() + "</div>"
	}
	b.WriteString(`<table style="margin-left:0;table-layout:auto"><thead><tr>`)
	for i, name := range t.columns {
		style := textStyle
		if strings.HasPrefix(t.rows[0][i].style, numberStyle) {
			style = numberStyle
		}
		fmt.Fprintf(&b, `<th style="%s">%s</th>`, style, escapeHTML(name))
	}
	b.WriteString("</tr></thead><tbody>")
	for _, row := range t.rows {
		b.WriteString("\n<tr>")
		for _, c := range row {
			if c.bar > 0 {
				c.style += fmt.Sprintf(";min-width:12em;background:linear-gradient(to right,%s66 %.0f%%,transparent 0)", barColor, 100*c.bar)
			}
			fmt.Fprintf(&b, `<td style="%s">%s</td>`, c.style, escapeHTML(c.text))
		}
		b.WriteString("</tr>")
	}
	return b.String() + "</tbody></table></div>"
}

func (t table) renderText() string {
	lines := []string{escapeControls(t.caption)}
	if len(t.rows) == 0 {
		return lines[0]
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, name := range t.columns {
		fmt.Fprint(w, escapeControls(name), "\t")
	}
	for _, row := range t.rows {
		fmt.Fprintln(w)
		for _, c := range row {
			fmt.Fprint(w, escapeControls(c.text), "\t")
		}
	}
	fmt.Fprintln(w)
	_ = w.Flush() // a strings.Builder does not fail
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(lines, "\n")
}

func (t *table) dropColumn(name string) {
	if at := slices.Index(t.columns, name); at >= 0 {
		t.columns = slices.Delete(t.columns, at, at+1)
		for i, row := range t.rows {
			t.rows[i] = slices.Delete(row, at, at+1)
		}
	}
}
