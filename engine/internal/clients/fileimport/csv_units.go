package fileimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// maxUnitRows is the most rows that are taken for units. Data loggers write one or two.
const maxUnitRows = 2

// checkUnits returns an error if the first records have words where the others have figures, and
// no figure themselves. They more likely hold units, or the header below a title.
func (r *csvReader) checkUnits() error {
	rows := slices.DeleteFunc(slices.Clone(r.layout.table), func(row sampleRow) bool {
		return int64(row.line) <= r.headerLine || r.repeatsHeader(row.cells)
	})
	n := slices.IndexFunc(rows, func(row sampleRow) bool { return countFigures(row) > 0 })
	if n < 1 || n > maxUnitRows || (n == len(rows)-1 && countFigures(rows[n]) == 1) {
		return nil
	}
	if at := findValue(rows[n-1:]); at >= 0 && !isFigure(rows[n-1].cells[at]) {
		return nil // it has a code or an address, as the records do
	}

	asText := map[string]string{}
	var figures []int // the columns that have them
	for i, c := range r.columns {
		below := countInColumn(rows[n:], i)
		isWord := func(row sampleRow) bool {
			cell := row.cell(i)
			return !isEmpty(cell) && !isFigure(cell) && !strings.ContainsAny(cell, "*!") // as in #DIV/0!
		}
		if isWord(rows[n-1]) && below[rows[n-1].cell(i)] > 0 {
			return nil // it shares a value with the records
		}
		if !mostly(rows[n:], i, isFigure) {
			continue
		}
		figures = append(figures, i)
		if c.name != "" && (!c.forced || c.kind != textType) && slices.ContainsFunc(rows[:n], isWord) {
			asText[c.name] = textType
		}
	}
	if len(asText) == 0 {
		return nil
	}

	// A further row of words may have a figure in a column of text, as in [0],flow,head.
	for n < len(rows)-1 && !slices.ContainsFunc(figures, func(i int) bool { return isFigure(rows[n].cell(i)) }) &&
		slices.ContainsFunc(figures, func(i int) bool { return !isEmpty(rows[n].cell(i)) }) {
		n++
	}
	width := max(len(r.columns), len(rows[0].cells))
	for width > len(r.columns) && !slices.ContainsFunc(rows, func(row sampleRow) bool { return row.cell(width-1) != "" }) {
		width--
	}

	use := "use"
	if r.opt.isFlag("Columns") { // flags apply to every file, whatever its header
		use = "load " + cmp.Or(r.opt.File, "this input") + " alone, with"
	}
	readings := []string{
		"if it holds units, " + use + " " + r.opt.spellColumns(int64(rows[n-1].line), fillNames(columnNames(r.columns), width)),
		"if it is the header below a title, use " + r.opt.spell("HeaderLine", rows[0].line),
	}
	if r.opt.HeaderLine == 0 && r.header != nil && (len(r.header) < width || n == 1 && isTitle(r.header[:width], rows[0].cells)) {
		slices.Reverse(readings)
	}
	return fmt.Errorf("line %d: %.60q has words where the rows below have numbers; %s; if it is a record, use %s",
		rows[0].line, strings.Join(rows[0].cells, string(r.layout.delimiter)),
		strings.Join(readings, "; "), r.opt.spell("Types", asText))
}

// isTitle reports whether a row has a phrase, a colon or a gap, and the next one mostly names
// that differ, unlike the blanks, symbols and repeats in a row of units.
func isTitle(cells, next []string) bool {
	names := slices.DeleteFunc(slices.Sorted(slices.Values(next)), unitText.MatchString)
	return slices.ContainsFunc(cells, titleText.MatchString) && 2*len(names) > len(cells) &&
		len(slices.Compact(names)) == len(names)
}

// countFigures leaves out a 1 beyond the first column, which is also the unit of a ratio.
func countFigures(row sampleRow) (n int) {
	for i, cell := range row.cells {
		if isFigure(cell) && (i == 0 || strings.TrimSpace(cell) != "1") {
			n++
		}
	}
	return n
}
