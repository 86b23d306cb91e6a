package fileimport

import (
	"regexp"
	"strconv"
	"strings"
)

// shape is what a cell looks like.
type shape int

const (
	blank    shape = iota
	integer        // 42
	decimal        // 1.5, 2e+5
	doubtful       // 45E1234 or .22: a number among decimals, and otherwise more likely a code
	other
	shapes
)

var (
	commaNumber   = regexp.MustCompile(`^-?(0|[1-9]\d*|[1-9]\d{0,2}(\.\d{3})+)(,\d+)?([eE][-+]?\d+)?$`)
	relaxedNumber = regexp.MustCompile(`^(?:\+|(-))?0*(\d*)(?:(\.\d+)|\.)?([eE][-+]?\d+)?$`)
)

// classify returns a cell's shape and, unless that is blank or other, its value as a JSON number with the same digits.
func classify(cell string, decimalComma bool) (shape, string) {
	if cell != "" && cell[0] != '0' && countDigits(cell) == len(cell) {
		return integer, cell
	}

	s := strings.TrimSpace(cell)
	if decimalComma && strings.ContainsAny(s, ".,") {
		if !commaNumber.MatchString(s) {
			return other, ""
		}
		s = strings.Replace(strings.ReplaceAll(s, ".", ""), ",", ".", 1)
	}
	digits := strings.TrimPrefix(s, "-")
	switch {
	case s == "":
		return blank, ""
	case strings.HasPrefix(digits, ".") && isNumber("0"+digits):
		return doubtful, strings.TrimSuffix(s, digits) + "0" + digits
	case !isNumber(s):
		return other, ""
	case !strings.ContainsAny(s, ".eE"):
		return integer, s
	}
	if _, err := strconv.ParseFloat(s, 64); err != nil {
		return other, "" // too large for any consumer
	}
	if !strings.ContainsAny(s, ".+-") {
		return doubtful, s
	}
	return decimal, s
}

// isNumber reports whether s is a JSON number. Identifiers like 007 and +4930123 are not.
func isNumber(s string) bool {
	s = strings.TrimPrefix(s, "-")
	whole := countDigits(s)
	if whole == 0 || (whole > 1 && s[0] == '0') {
		return false
	}

	s = s[whole:]
	if len(s) > 1 && s[0] == '.' && isDigit(s[1]) {
		s = s[1+countDigits(s[1:]):]
	}
	return s == "" || isExponent(s)
}

// isExponent reports whether s is like e5 or E-03.
func isExponent(s string) bool {
	if len(s) < 2 || toLower(s[0]) != 'e' {
		return false
	}

	digits := strings.TrimLeft(s[1:], "+-")
	return digits != "" && len(s)-len(digits) <= len("e+") && countDigits(digits) == len(digits)
}

// mayBeThousands reports whether a cell is like 246.601, and not like 0.601, 2466.601 or 246.6.
func mayBeThousands(cell string) bool {
	whole, rest, _ := strings.Cut(strings.TrimLeft(strings.TrimSpace(cell), "+-"), ".")
	n := countDigits(whole)
	return n == len(whole) && 1 <= n && n <= 3 && whole[0] != '0' &&
		len(rest) == 3 && countDigits(rest) == 3
}
