package fileimport

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// tally tells a column of text with a few numbers from a column of numbers with a few words.
// Blank cells and markers such as NA count as neither.
type tally struct {
	numbers   int64 // in any notation, such as 007, 1,5 or $12
	words     int64 // all other cells
	firstWord string
	varied    bool // some word differs from the first
}

// addOther counts a cell that is neither blank nor a JSON number.
func (t *tally) addOther(cell string) {
	switch {
	case startsWord(cell):
	case isMissing(cell):
		return
	case isFormattedNumber(cell):
		t.numbers++
		return
	}

	if t.words == 0 {
		t.firstWord = strings.Clone(cell)
	}
	t.words++
	t.varied = t.varied || cell != t.firstWord
}

// isText reports whether the words outnumber the numbers. One word that is repeated among many
// numbers, such as "unknown", more likely stands for a missing number.
func (t *tally) isText() bool {
	isPlaceholder := !t.varied && t.numbers > 2 && 4*t.numbers >= t.words
	return t.words > t.numbers && !isPlaceholder
}

// startsWord reports whether the first byte rules out both a number and one of missingValues.
func startsWord(cell string) bool {
	return cell != "" && isLetter(cell[0]) && toLower(cell[0]) != 'n'
}

func isMissing(cell string) bool {
	s := strings.TrimSpace(cell)
	if len(s) > len("#n/a") || s == "" || isDigit(s[0]) {
		return false
	}
	return slices.ContainsFunc(missingValues, func(m string) bool { return strings.EqualFold(m, s) })
}

// isFormattedNumber reports whether a cell is one number with signs around it, as in (1,234.50),
// <0.1 or 1,5 %. A date, a clock or a version such as 1.2.3 is not.
func isFormattedNumber(cell string) bool {
	s := cell
	if s != "" && (!isDigit(s[0]) || !isDigit(s[len(s)-1])) {
		s = strings.TrimFunc(s, isSign)
	}

	for group := 0; ; group++ {
		n := countDigits(s)
		if n == 0 || n == len(s) {
			return n > 0
		}
		if isExponent(s[n:]) {
			return true
		}

		separator, size := utf8.DecodeRuneInString(s[n:])
		isThousands := n == 3 || (n == 2 && separator == ',') // or lakhs, as in 12,34,567
		if !isDigitSeparator(separator) || (group > 0 && !isThousands) {
			return false
		}
		s = s[n+size:]
	}
}

func isSign(r rune) bool { return !unicode.IsDigit(r) && !unicode.IsLetter(r) }

func isDigitSeparator(r rune) bool {
	return r == '.' || r == ',' || r == '\'' || r == '’' || unicode.IsSpace(r)
}
