package fileimport

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// maxUnitRows is the most rows that are taken for units. Data loggers write one or two.
const maxUnitRows = 2

// unitRows finds the rows between a CSV header and the first number or date, which often hold
// units. They could also be records, so they are never skipped, and only change the advice.
type unitRows struct {
	count       int
	first, last int64 // line numbers
	ended       bool  // a row with data follows them
	figures     int   // the numbers and dates in that row
}

// figure matches values such as 1,5, 007, +2.5 and 10:00, which looksLikeData does not.
var figure = regexp.MustCompile(`^\s*[-+]?\d[\d.,:]*\s*$`)

func (u *unitRows) observe(cells []string, line int64) {
	if u.ended || u.count > maxUnitRows {
		return
	}
	for i, cell := range cells {
		isRatio := i > 0 && u.count == 0 && strings.TrimSpace(cell) == "1" // a ratio's unit
		if (looksLikeData(cell) || figure.MatchString(cell)) && !isRatio {
			u.figures++
		}
	}
	if u.figures > 0 {
		u.ended = true
		return
	}

	if u.count == 0 {
		u.first = line
	}
	u.last = line
	u.count++
}

func (u *unitRows) contains(line int64) bool {
	return u.ended && u.count > 0 && u.first <= line && line <= u.last
}

// advice says how to skip the rows, and keep the header's names.
func (u *unitRows) advice(columns []column, opt *Options) string {
	rows := fmt.Sprintf("line %d holds", u.last)
	if u.count > 1 {
		rows = fmt.Sprintf("lines %d and %d hold", u.first, u.last)
	}

	use := "use"
	if opt.isFlag("Columns") {
		// Flags apply to every file, whatever its header.
		use = "load " + cmp.Or(opt.File, "this input") + " alone, with"
	}
	options := opt.spellColumns(u.last, columnNames(columns))
	return fmt.Sprintf("if %s units and no record, %s %s", rows, use, options)
}
