// Package figure draws the tables and bar charts of packages workbench and measure, and shows the
// progress of long work. It uses no plotting library, so that cells link quickly.
package figure

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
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

// Forever is the duration of something that never ended.
const Forever time.Duration = math.MaxInt64

// Duration formats d with four significant digits.
func Duration(d time.Duration) string {
	if d == Forever {
		return "forever"
	}

	precision := time.Nanosecond
	for d.Abs()/precision >= 10_000 && precision < time.Second {
		precision *= 10
	}
	return d.Round(precision).String()
}

// Durations describes a set of durations by its median, its maximum and, from 100 values on, its
// 99th percentile.
func Durations(values []time.Duration) string {
	if len(values) == 0 {
		return "none"
	}

	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	median, longest := Duration(Median(sorted)), Duration(sorted[n-1])
	if n < 100 {
		return fmt.Sprintf("median %s, max %s", median, longest)
	}
	return fmt.Sprintf("median %s, p99 %s, max %s", median, Duration(Quantile(sorted, 0.99)), longest)
}

// Quantile returns the smallest of some sorted values that the given part of them do not exceed.
func Quantile(sorted []time.Duration, part float64) time.Duration {
	const roundingError = 1e-14 // 0.07 * 100 is just above 7

	rank := int(math.Ceil(part * float64(len(sorted)) * (1 - roundingError)))
	return sorted[max(rank, 1)-1]
}

// Median returns the middle of some sorted values, or the mean of the two in the middle.
func Median[T time.Duration | float64](sorted []T) T {
	low, high := sorted[(len(sorted)-1)/2], sorted[len(sorted)/2]
	if low == high || any(high) == any(Forever) { // the difference of two infinities is NaN
		return high
	}
	return low + (high-low)/2
}
