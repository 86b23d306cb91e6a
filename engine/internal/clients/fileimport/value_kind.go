package fileimport

import (
	"regexp"
	"slices"
	"strings"
)

var datePrefix = regexp.MustCompile(`^\d{1,4}[-/.]\d\d?[-/.]\d{1,4}`)

// looksLikeData reports whether a cell is a number or a date, which a column's name is not.
func looksLikeData(cell string) bool {
	cell = strings.TrimSpace(cell)
	return isNumber(cell) || datePrefix.MatchString(cell)
}

// isFigure reports whether a cell is a number in any notation, a date or a clock.
func isFigure(cell string) bool {
	cell = strings.TrimSpace(cell)
	return isFormattedNumber(cell) || startsWithClock(cell) || valueKind(cell) == "<date>"
}

var (
	addressText = regexp.MustCompile(`^(\S+@\S+\.\w+|\w+://\S+|www\.\S+|(/|[a-z]:\\)\S+)$`)
	hashText    = regexp.MustCompile(`^(0x)?[\da-f]{8}[-\da-f]*$`)
	numberText  = regexp.MustCompile(`(^[-+])?\.?\d+([.,'\pZ]\d+)*`)
	wordsText   = regexp.MustCompile(`\pL[\pL. ]*`)
	letterText  = regexp.MustCompile(`\pL`)
	figureText  = regexp.MustCompile(`^\PL|^(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\b`)
	serialText  = regexp.MustCompile(`\d\d`)
	yearText    = regexp.MustCompile(`^ *(1[89]|2[01])\d\d *$`)
	titleText   = regexp.MustCompile(`^$|\S \S|:`)
	unitText    = regexp.MustCompile(`^ *(\S{0,2}|[(\[°].*|deg.*|\S{1,4}/\S+|[a-z]+[A-Z]\S?) *$`)
)

// valueKind returns what the values of a column have in common with this cell, such as "9:9" for
// 10:30, or "" for plain words. Only the kinds of cells like q1 and user7, which could be either
// names or values, start with a letter.
func valueKind(cell string) string {
	s := strings.ToLower(strings.TrimSpace(cell))
	date, isDate := scanNamedDate(s)
	_, isZone := readZone(date.zone)
	switch {
	case isDate && isZone, datePrefix.MatchString(s) && strings.Count(s, ".") != 3: // not 10.0.0.7
		return "<date>"
	case s == "true" || s == "false":
		return "<boolean>"
	case addressText.MatchString(s):
		return "<address>"
	case !strings.ContainsAny(s, "0123456789") || strings.Count(s, " ") > 2:
		return ""
	case hashText.MatchString(s) && strings.ContainsAny(s, "abcdef"):
		return "<hash>"
	}

	kind := numberText.ReplaceAllString(s, "9")
	switch {
	case figureText.MatchString(s):
		return wordsText.ReplaceAllString(kind, "a")
	case serialText.MatchString(s): // LH400 is like BA117, but ICD10 is not like J45
		return letterText.ReplaceAllString(kind, "a")
	}
	return kind
}

// isValue reports whether a cell is unlikely to be a name.
func isValue(cell string) bool { return isValueKind(valueKind(cell)) }

// isValueKind reports whether cells of a kind are unlikely to be names.
func isValueKind(kind string) bool { return kind != "" && !isLetter(kind[0]) && kind[0] < 0x80 }

// mostly reports whether more than half of the values in a column pass the test.
func mostly(rows []sampleRow, column int, test func(cell string) bool) bool {
	lead := 0
	for _, row := range rows {
		switch {
		case isEmpty(row.cell(column)):
		case test(row.cells[column]):
			lead++
		default:
			lead--
		}
	}
	return lead > 0
}

// countInColumn returns how often each value occurs in a column.
func countInColumn(rows []sampleRow, column int) map[string]int {
	counts := map[string]int{}
	for _, row := range rows {
		counts[row.cell(column)]++
	}
	return counts
}

// isEmpty reports whether a cell is blank, or one of missingValues.
func isEmpty(cell string) bool { return strings.TrimSpace(cell) == "" || isMissing(cell) }

// namesValues reports whether a table's first row has a word above numbers, dates or the like.
func namesValues(table []sampleRow) bool {
	for i, cell := range table[0].cells {
		if !isEmpty(cell) && !isValue(cell) && mostly(table[1:], i, isValue) {
			return true
		}
	}
	return false
}

// findValue returns the index of a cell in a table's first row that looks like the cells below it,
// or -1. A header may have years, dates, clocks or codes too, but above cells of another kind. A word
// looks like them if it recurs among few others, as a label does.
func findValue(table []sampleRow) int {
	if len(table) == 0 {
		return -1
	}

	hasNames := namesValues(table)
	rows := slices.DeleteFunc(slices.Clone(table[1:]), func(row sampleRow) bool {
		return len(row.cells) > 1 && slices.Equal(row.cells, table[0].cells) // a repeated header
	})
	for i, cell := range table[0].cells {
		kind := valueKind(cell)
		if isEmpty(cell) || (hasNames && !isValueKind(kind)) {
			continue
		}
		if counts := countInColumn(rows, i); counts[cell] > 1 && 2*len(counts) <= len(table) {
			return i
		}
		if len(table) == 1 && isValueKind(kind) && !strings.Contains(kind, "9a") {
			return i
		}

		isOrdinal := kind == "9" && len(cell) == 2 && cell[0] == '0' // a month or an hour, above any numbers
		isAlike := func(below string) bool {
			return valueKind(below) == kind && (!isOrdinal || len(below) == len(cell)) &&
				(!yearText.MatchString(cell) || yearText.MatchString(below))
		}
		if kind != "" && mostly(table[1:], i, isAlike) {
			return i
		}
	}
	return -1
}
