package fileimport

import (
	"fmt"
	"regexp"
	"strings"
)

// The values of Options.Types.
const (
	textType   = "text"
	numberType = "number"
)

// column is a CSV column. All its values have one JSON type, or are null.
type column struct {
	name        string
	kind        string // textType, numberType, or "" while every cell has been blank
	forced      bool   // the options set the type
	noted       bool
	prefix      []byte          // the name as it starts a JSON field
	hasFraction bool            // some number has a point that cannot separate thousands
	first       [shapes]example // the first cell of each shape
	invalid     example         // the first cell that the type number would refuse
	tally       tally           // filled during a survey
	isText      bool            // the survey found mostly words, so its numbers need no advice
}

func columnNames(columns []column) (names []string) {
	for _, c := range columns {
		names = append(names, c.name)
	}
	return names
}

// example is a cell and its line, which is 0 if there is none.
type example struct {
	text string
	line int64
}

// observe adds a cell to the evidence for the column's type.
func (c *column) observe(cell string, line int64, opt *Options) {
	s := other
	if !startsWord(cell) {
		s, _ = classify(cell, opt.Numbers == "comma")
	}
	if c.first[s].line == 0 {
		c.first[s] = example{strings.Clone(cell), line}
	}

	if s == other {
		c.tally.addOther(cell)
	} else if s != blank {
		c.tally.numbers++
	}
	if !c.hasFraction && (s == decimal || s == doubtful) {
		c.hasFraction = !mayBeThousands(cell)
	}

	// Whole columns are like 007 or +4930123, for which appendForcedNumber would be slow.
	digits := strings.TrimPrefix(cell, "+")
	if s == other && c.invalid.line == 0 && !c.forced && (digits == "" || countDigits(digits) < len(digits)) {
		if _, err := appendForcedNumber(nil, cell, opt); err != nil {
			c.invalid = example{strings.Clone(cell), line}
		}
	}
}

// decide returns the type that fits all observed cells, and a note if a reader may expect another.
func (c *column) decide(opt *Options) (kind, note string) {
	has := func(s shape) bool { return c.first[s].line > 0 }
	var cause example
	switch {
	case has(other) && !has(integer) && !has(decimal):
		return textType, ""
	case has(other):
		cause = c.first[other]
	case has(doubtful) && !has(decimal):
		cause = c.first[doubtful]
	case has(integer) || has(decimal):
		return numberType, ""
	default:
		return "", ""
	}
	return textType, fmt.Sprintf("column %q is stored as text, because line %d has %.40q; %s",
		c.name, cause.line, cause.text, c.numberAdvice(opt))
}

// checkThousands returns an error for a number such as 246.601, unless another in the column has a
// decimal point. Spreadsheets that separate fields with semicolons write thousands that way.
func (c *column) checkThousands(cell string, opt *Options) error {
	if c.kind != numberType || c.hasFraction || !strings.Contains(cell, ".") {
		return nil
	}
	if !mayBeThousands(cell) {
		s, _ := classify(cell, false)
		c.hasFraction = s != other
		return nil
	}
	return fmt.Errorf("the point in %.40q may separate thousands; use %s if it does, or %s if it "+
		"is a decimal point", cell, opt.spell("Numbers", "comma"), opt.spell("Numbers", "point"))
}

// quantity matches a number with a currency, a unit or commas between its thousands.
var quantity = regexp.MustCompile(`^[-(]?(\p{Sc} ?-?[\d.,]+|[\d.,]+\pZ?[\p{Sc}%]|` +
	`[\d.,]+\pZ([\p{Ll}°]\pL{0,2}|[A-Z]{3})|\d{1,3}(,\d{3})+\.\d+)\)?$`)

// numberAdvice says how to get numbers from a column that would be stored as text.
func (c *column) numberAdvice(opt *Options) string {
	setType := "set its type to number in " + opt.name("Types")
	if c.invalid.line == 0 {
		return "for numbers, " + setType
	}

	fix := fmt.Sprintf("correct or empty the fields like %.40q in line %d",
		c.invalid.text, c.invalid.line)
	switch {
	case opt.Numbers == "" && commaNumber.MatchString(strings.TrimSpace(c.invalid.text)):
		return fmt.Sprintf("for numbers, set %s to comma if the file has decimal commas, "+
			"and otherwise %s", opt.name("Numbers"), fix)
	case c.invalid != c.first[other]:
		return "for numbers, " + fix + ", and then " + setType
	}
	return "for numbers, " + fix
}

// missingValues are the ways in which programs export a missing number, in lower case.
var missingValues = []string{"na", "n/a", "#n/a", "nan", "null", "none", "nil", `\n`, "-", "--", ".", "?"}
