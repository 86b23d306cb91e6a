package fileimport

import (
	"fmt"
	"slices"
	"strings"
)

// findHeader returns the index of the CSV header row, or -1. It skips titles, which are rows with text only in the
// first cell. It also skips a preamble such as "Exported,2024-01-31" if a blank line separates it from a wider table.
func findHeader(rows []sampleRow) int {
	width := 2 // a preamble may be wider, as a balance and its currency are, if the table shows its names
	for i, row := range rows[:min(len(rows), len(rows)/2+1)] {
		if i > 0 && row.afterBlank && countFilled(row.cells) > width && (width == 2 || namesValues(rows[i:])) {
			return i
		}
		width = max(width, countFilled(row.cells))
	}
	return slices.IndexFunc(rows, func(row sampleRow) bool { return countFilled(row.cells[1:]) > 0 })
}

// isColumn reports whether the rows down to a supposed header are more likely the values of a single column than titles.
// tableRows is the size of the supposed table.
func isColumn(rows []sampleRow, tableRows int) bool {
	titles := rows[:len(rows)-1]
	if len(titles) < 2 || slices.ContainsFunc(rows[1:], func(r sampleRow) bool { return r.afterBlank }) ||
		slices.ContainsFunc(titles, func(r sampleRow) bool { return len(r.cells) > 1 }) {
		return false
	}
	words := !slices.ContainsFunc(titles, func(r sampleRow) bool { return strings.Contains(r.cells[0], " ") })
	return len(titles) > tableRows || (words && len(titles) == tableRows)
}

// checkTitle returns an error if the skipped title could as well be the header of a single column,
// whose values contain the delimiter, as "name" above "Smith, John" does.
func (l *csvLayout) checkTitle(opt *Options) error {
	if len(l.titles) == 0 || l.table[0].afterBlank || namesValues(l.table) {
		return nil
	}
	for _, title := range l.titles {
		if len(title.cells) > 1 || (!l.padded && len(strings.Fields(title.cells[0])) > 1) {
			return nil
		}
	}

	title := l.titles[0]
	return fmt.Errorf("line %d: cannot tell whether %.40q is a title or the header of one column; "+
		"if it is a title, use %s; if it is the header, %s", title.line, title.cells[0],
		opt.spell("HeaderLine", l.firstLine), l.oneColumnAdvice(opt))
}

// checkPreamble returns an error if the table's first rows could be a preamble that is as wide as
// the table: a blank line follows them, and then a row that may name the values below it.
func (l *csvLayout) checkPreamble(opt *Options) error {
	rows := l.table[min(len(l.table), 1):min(len(l.table), maxPreamble)]
	i := slices.IndexFunc(rows, func(row sampleRow) bool { return row.afterBlank })
	if i < 0 || opt.HeaderLine > 0 || len(opt.Columns) > 0 {
		return nil
	}
	isHeader := !slices.Equal(rows[i].cells, l.table[0].cells) && startsTable(l.table[i+1:])
	if !isHeader && (i > 0 || l.width > 1) {
		return nil
	}
	return fmt.Errorf("line %d: cannot tell whether this is the header or a title above it; "+
		"use %s if it is a title, or %s if it is the header", l.table[0].line,
		opt.spell("HeaderLine", rows[i].line), opt.spell("HeaderLine", l.table[0].line))
}

// checkHeader returns an error if the row that was taken for the header looks like a record.
func (r *csvReader) checkHeader() error {
	at := slices.IndexFunc(r.header, looksLikeData)
	if at < 0 {
		at = findValue(r.layout.table)
	}
	if at < 0 || at >= len(r.header) {
		if l := r.layout; !l.skipped && !l.doubtful && len(l.table) > 1 && !namesValues(l.table) {
			r.opt.notef("line %d is taken for the header: %.60q; if it is a record, set %s, and if it is "+
				"a title, %s", r.headerLine, strings.Join(r.header, string(l.delimiter)),
				r.opt.name("Columns"), r.opt.name("HeaderLine"))
		}
		return nil
	}

	above := 0
	if n := len(r.layout.above); n > 0 {
		above = r.layout.above[n-1].line
	}
	options := r.opt.spellColumns(int64(above), fillNames(nil, len(r.header)))
	if above > 0 { // a title does not show the delimiter
		options += r.opt.and() + r.opt.spell("Delimiter", string(r.layout.delimiter))
	}
	readings := []string{
		"if the file has no header, name its columns, as in " + options,
		"if this is the header, use " + r.opt.spell("HeaderLine", r.headerLine),
	}
	if table := r.layout.table; len(table) > 2 && startsTable(table[1:]) && countFilled(table[1].cells) >= countFilled(r.header) {
		readings = slices.Insert(readings, 0, "if this is a title, use "+r.opt.spell("HeaderLine", table[1].line))
	} else if findValue(table) < 0 || r.header[0] == "" && countInColumn(table, 0)[""] == 1 {
		slices.Reverse(readings) // years above amounts, or the empty corner of a cross table
	}
	return fmt.Errorf("line %d: expected a header, but %.40q looks like data; %s",
		r.headerLine, strings.TrimSpace(r.header[at]), strings.Join(readings, "; "))
}

// startsTable reports whether the first of the rows has only names, and some are above values.
func startsTable(rows []sampleRow) bool {
	return !slices.ContainsFunc(rows[0].cells, isValue) && namesValues(rows)
}

// fillNames returns at least width names, inventing those that are missing.
func fillNames(names []string, width int) []string {
	names = append(slices.Clone(names), make([]string, max(0, width-len(names)))...)
	for i, name := range names {
		if name == "" {
			names[i] = fmt.Sprintf("column_%d", i+1)
		}
	}
	return names
}

// namesAdvice says how to load a row that has a value in a column without a name.
func (r *csvReader) namesAdvice(row csvRow) string {
	names := fillNames(columnNames(r.columns), len(row.cells))
	advice := "name every column, as in " + r.opt.spellColumns(r.headerLine, names)
	if row.line == r.headerLine+1 && !slices.ContainsFunc(row.cells, isValue) {
		return "if this line has the names, use " + r.opt.spell("HeaderLine", row.line) + "; otherwise " + advice
	}
	return advice
}

// indexColumn is the name given to an unnamed first column, which is how pandas and R export row labels.
const indexColumn = "_index"

func (r *csvReader) readHeader() error {
	names := slices.Clone(r.opt.Columns)
	r.origin = r.opt.name("Columns")
	if len(names) == 0 || r.opt.HeaderLine > 0 {
		cells, err := r.readRow()
		if err != nil {
			return err
		}
		r.header, r.headerLine = slices.Clone(cells), r.rows.start
		if len(names) == 0 {
			names, r.origin = slices.Clone(cells), fmt.Sprintf("the header in line %d", r.rows.start)
		}
	}
	if len(r.opt.Columns) == 0 && r.opt.HeaderLine == 0 {
		if err := r.checkHeader(); err != nil {
			return err
		}
	}

	taken := map[string]bool{}
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
		taken[names[i]] = true
	}
	repeats := map[string]int{}
	var renamed []string
	for i, name := range names {
		repeats[name]++
		switch {
		case name == "" && i == 0 && !taken[indexColumn]:
			name = indexColumn
		case name == "" || repeats[name] == 1:
		case len(r.opt.Columns) > 0:
			return fmt.Errorf("%s has two columns named %.40q; rename one", r.origin, name)
		default:
			for taken[fmt.Sprintf("%s_%d", name, repeats[name])] {
				repeats[name]++
			}
			name = fmt.Sprintf("%s_%d", name, repeats[name])
			taken[name] = true
			renamed = append(renamed, name)
		}
		r.columns = append(r.columns, column{name: name})
	}
	if len(renamed) > 0 {
		r.opt.notef("%s repeats column names; the repeats are stored as %.200s", r.origin, quoteAll(renamed))
	}
	for len(r.columns) > 1 && r.columns[len(r.columns)-1].name == "" {
		r.columns = r.columns[:len(r.columns)-1]
	}
	return nil
}
