// Package figure draws the tables and bar charts of packages workbench and measure, and shows the
// progress of long work. It uses no plotting library, so that cells link quickly.
package figure

import (
	"html"
	"math"
	"strconv"
	"strings"
	"unicode"
)

// EscapeControls makes line breaks, terminal escapes and text direction overrides visible.
func EscapeControls(s string) string {
	var out strings.Builder
	for _, r := range s {
		isForbiddenInXML := r == 0xfffe || r == 0xffff
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || isForbiddenInXML {
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

func escapeHTML(s string) string { return html.EscapeString(EscapeControls(s)) }

// Integer formats n with thousands separators.
func Integer(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count formats a number of things, such as "1 row" or "1,200 rows".
func Count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Integer(n) + " " + noun
}

// Number formats v with at least six significant digits. More would show rounding errors, which
// differ between processors.
func Number(v float64) string {
	if size := math.Abs(v); size < 1e15 && (size >= 1e5 || v == math.Trunc(v)) {
		return Integer(int64(math.Round(v)))
	}
	return strconv.FormatFloat(v, 'g', 6, 64)
}
