package figure

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"logbook/engine/internal/label"
)

// maxCellRunes is the length beyond which a cell is truncated, and ends in a checksum.
const maxCellRunes = 200

// Table is a table with a caption. Without rows, only the caption is shown.
type Table struct {
	Caption string
	Columns []string
	Rows    [][]Cell
}

// Cell is one value of a Table.
type Cell struct {
	Text  string
	Style string  // inline CSS; must never contain a user's data
	Bar   float64 // width of a background bar, as a fraction of the cell
}

// The styles of cells. They set no color, so a table follows the notebook's theme.
const (
	TextStyle   = "text-align:left;white-space:pre"
	NumberStyle = "text-align:right;white-space:pre"
	AbsentStyle = TextStyle + ";font-style:italic;opacity:.6"
	HexStyle    = TextStyle + ";font-family:monospace"
	longStyle   = "text-align:left;white-space:pre-wrap;overflow-wrap:anywhere;min-width:24em"
)

// TextCell returns a cell that wraps long text, and truncates very long text.
func TextCell(s string) Cell {
	switch n := utf8.RuneCountInString(s); {
	case n > maxCellRunes:
		text := fmt.Sprintf("%.*s%s", maxCellRunes, s, DescribeWhole([]byte(s)))
		return Cell{Text: text, Style: longStyle}
	case n > 48:
		return Cell{Text: s, Style: longStyle}
	}
	return Cell{Text: s, Style: TextStyle}
}

// DescribeWhole returns the end of a truncated cell.
func DescribeWhole(value []byte) string {
	return fmt.Sprintf("… (%s, checksum %s)", Count(int64(len(value)), "byte"), label.Checksum(value))
}

// HTML renders the table for a notebook.
func (t Table) HTML() string {
	var b strings.Builder
	// These CSS classes stop Jupyter's MathJax from rendering text between dollar signs as math.
	b.WriteString(`<div class="tex2jax_ignore mathjax_ignore" style="overflow-x:auto">`)
	fmt.Fprintf(&b, `<p style="margin:.5em 0">%s</p>`, escapeHTML(t.Caption))
	if len(t.Rows) == 0 {
		return b.String() + "</div>"
	}

	b.WriteString(`<table style="margin-left:0;table-layout:auto"><thead><tr>`)
	for i, name := range t.Columns {
		style := TextStyle
		if strings.HasPrefix(t.Rows[0][i].Style, NumberStyle) {
			style = NumberStyle
		}
		fmt.Fprintf(&b, `<th style="%s">%s</th>`, style, escapeHTML(name))
	}
	b.WriteString("</tr></thead><tbody>")

	const bar = ";min-width:12em;background:linear-gradient(to right,%s66 %.0f%%,transparent 0)"
	for _, row := range t.Rows {
		b.WriteString("\n<tr>")
		for _, c := range row {
			if c.Bar > 0 {
				c.Style += fmt.Sprintf(bar, barColor, 100*c.Bar)
			}
			fmt.Fprintf(&b, `<td style="%s">%s</td>`, c.Style, escapeHTML(c.Text))
		}
		b.WriteString("</tr>")
	}
	return b.String() + "</tbody></table></div>"
}

// Text renders the table for a terminal or a test.
func (t Table) Text() string {
	lines := []string{EscapeControls(t.Caption)}
	if len(t.Rows) == 0 {
		return lines[0]
	}

	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, name := range t.Columns {
		fmt.Fprint(w, EscapeControls(name), "\t")
	}
	for _, row := range t.Rows {
		fmt.Fprintln(w)
		for _, c := range row {
			fmt.Fprint(w, EscapeControls(c.Text), "\t")
		}
	}
	fmt.Fprintln(w)
	_ = w.Flush() // a strings.Builder does not fail

	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(lines, "\n")
}

// DropColumn removes a column, if the table has it.
func (t *Table) DropColumn(name string) {
	if at := slices.Index(t.Columns, name); at >= 0 {
		t.Columns = slices.Delete(t.Columns, at, at+1)
		for i, row := range t.Rows {
			t.Rows[i] = slices.Delete(row, at, at+1)
		}
	}
}
