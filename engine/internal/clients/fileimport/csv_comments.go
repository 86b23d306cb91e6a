package fileimport

import (
	"regexp"
	"slices"
	"strings"
)

// commentMarker omits %, with which the names of columns often start.
var commentMarker = regexp.MustCompile(`^(#|//|--|/\*)`)

// marker returns the comment marker with which the row starts, or "".
func (r sampleRow) marker() string { return commentMarker.FindString(strings.TrimSpace(r.cells[0])) }

// skipComments returns the index of the first row that is not a comment. A row above the table that starts with a marker is a
// comment or, as NumPy and others write it, the header. doubtful reports that it was taken for the header without evidence.
func skipComments(rows []sampleRow) (first int, doubtful bool) {
	n := slices.IndexFunc(rows, func(r sampleRow) bool { return r.marker() == "" || r.marker() != rows[0].marker() })
	if n <= 0 || (strings.TrimSpace(rows[0].cells[0]) == "--" && len(rows[0].cells) > 1) { // "--" also stands for an empty cell
		return 0, false
	}
	below := rows[n]
	fitting, header := -1, -1 // the last rows that have the table's width, and that also read like names
	for i, r := range rows[:n] {
		if len(r.cells) != len(below.cells) || slices.ContainsFunc(r.cells, looksLikeData) {
			continue
		}
		fitting = i
		if !isProse(r.cells, below.cells) {
			header = i
		}
	}
	switch hasData := slices.ContainsFunc(below.cells, looksLikeData); {
	case hasData && header >= 0:
		return header, false
	case hasData && fitting >= 0:
		return fitting, false
	case header < 0 || namesValues(rows[n:]):
		return n, false
	}
	return header, strings.TrimSpace(rows[header].cells[0]) != rows[header].marker()
}

// isProse reports whether a row reads like a sentence: it starts with several words, or has a space after a delimiter
// where the table's row has none.
func isProse(cells, table []string) bool {
	for i, cell := range cells[1:] {
		if strings.HasPrefix(cell, " ") && !strings.HasPrefix(table[i+1], " ") {
			return true
		}
	}
	return len(strings.Fields(strings.TrimLeft(cells[0], "#/-* "))) > 2
}
