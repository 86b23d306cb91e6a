package query

import (
	"regexp"
	"strings"
	"unicode"
)

// AppendJSONLine appends a decoded record as a JSON object with a field for each column, and a newline. Missing values
// are left out.
func AppendJSONLine(out []byte, columns []Column, r *Record) []byte {
	out = append(out, '{')
	empty := len(out)
	for _, c := range columns {
		v := c.Value(r)
		if v.Kind == Missing {
			continue
		}
		if len(out) > empty {
			out = append(out, ',')
		}
		out = v.AppendJSON(append(appendQuoted(out, c.Name), ':'))
	}
	return append(out, "}\n"...)
}

// AppendCSVHeader appends the names of the columns as a line of CSV.
func AppendCSVHeader(out []byte, columns []Column) []byte {
	return appendCSVLine(out, columns, func(c Column) string { return c.Name })
}

// AppendCSVRow appends a decoded record as a line of CSV. Null and missing values are empty.
func AppendCSVRow(out []byte, columns []Column, r *Record) []byte {
	return appendCSVLine(out, columns, func(c Column) string {
		if v := c.Value(r); v.Kind != Null {
			return v.String()
		}
		return ""
	})
}

// appendCSVLine quotes more than encoding/csv does. Spreadsheets also split unquoted text at semicolons and tabs, which
// would start a new cell that can be a formula, and readers skip a line that is empty.
func appendCSVLine(out []byte, columns []Column, cell func(Column) string) []byte {
	for i, c := range columns {
		if i > 0 {
			out = append(out, ',')
		}
		text := cell(c)
		if isFormula(text) {
			text = "'" + text
		}
		if strings.ContainsAny(text, "\",;\t\r\n") || strings.TrimSpace(text) != text || (text == "" && len(columns) == 1) {
			text = `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
		}
		out = append(out, text...)
	}
	return append(out, '\n')
}

// isFormula reports whether a spreadsheet may evaluate the text. A negative number is not a formula.
func isFormula(text string) bool {
	visible := strings.TrimLeftFunc(text, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsGraphic(r) })
	for _, first := range visible {
		return strings.ContainsRune("=+-@＝＋－＠", first) && !negativeNumber.MatchString(text)
	}
	return false
}

var negativeNumber = regexp.MustCompile(`^-\d+(\.\d+)?([eE][-+]?\d+)?$`)
