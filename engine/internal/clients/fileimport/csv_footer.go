package fileimport

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A footer is what reports have below their last record: a total row, or lines with too few
// fields, such as "(4 rows)". Only the end of the input tells it from records.

// maxFooterRows limits the rows that are held back while they may be a footer.
const maxFooterRows = 30

func (r *csvReader) startsFooter(row csvRow) bool {
	switch {
	case row.err != nil || row.escapedQuote || r.totals.rows == 0 || len(r.columns) == 1:
		return false
	case row.ragged:
		return len(row.cells) < len(r.columns)
	}
	return r.opt.Footer != "keep" && r.totals.isTotal(row.cells, r.opt)
}

func (r *csvReader) continuesFooter(row csvRow) bool {
	if row.err != nil {
		return false
	}
	label := strings.ToLower(strings.Trim(row.cells[0], " :"))
	return row.ragged || countFilled(row.cells[1:]) == 0 || label == "average" || label == "mean" ||
		r.startsFooter(row)
}

// readFooter reads on from a row that may start the footer. It leaves in r.held either the rows
// that it read, or the end of the input.
func (r *csvReader) readFooter(first csvRow) {
	row := first
	for more := true; more && len(r.held) < maxFooterRows; more = r.continuesFooter(row) {
		row.cells = slices.Clone(row.cells)
		r.held = append(r.held, row)
		row = r.readRecord()
	}

	if row.err == io.EOF {
		row.err = r.endAtFooter()
		r.held = nil
	}
	r.held = append(r.held, row)
}

// endAtFooter returns io.EOF if the rows in r.held may be skipped, and otherwise the refusal.
func (r *csvReader) endAtFooter() error {
	first := r.held[0]
	text := strings.Join(first.cells, string(r.layout.delimiter))
	skip := r.opt.spell("Footer", "skip")

	switch {
	case r.opt.Footer == "skip":
		r.opt.notef("the footer was skipped, from line %d on: %.60q", first.line, text)
		return io.EOF
	case first.ragged:
		return r.widthError(first, fmt.Sprintf("if %.40q is a total row or a note below the table, "+
			"use %s; otherwise the file may be cut short", text, skip))
	}

	advice := "use " + skip + " to leave it out"
	if !slices.ContainsFunc(r.held, func(row csvRow) bool { return row.ragged }) {
		advice += ", or " + r.opt.spell("Footer", "keep") + " to store it"
	}
	return fmt.Errorf("line %d: %.40q looks like a total row, and not a record; %s",
		first.line, text, advice)
}

// maxSummedCells limits the work of adding up columns. In a larger table, the label alone decides.
const maxSummedCells = 50_000

// totals recognizes total rows.
type totals struct {
	rows  int64     // records so far
	sums  []float64 // by column; NaN if the sum is not known
	label string    // of the last row that had one
}

func (t *totals) add(cells []string, opt *Options) {
	if t.rows == 0 {
		t.sums = make([]float64, len(cells))
	}
	t.rows++
	if t.rows*int64(len(t.sums)) > maxSummedCells {
		t.sums = nil
	}
	if t.sums == nil || (t.label != "" && slices.Contains(cells, t.label)) { // a subtotal
		return
	}

	for i, cell := range cells[:min(len(cells), len(t.sums))] {
		if !isEmpty(cell) {
			t.sums[i] += parseNumber(cell, opt)
		}
	}
}

// parseNumber returns the value of a cell, or NaN.
func parseNumber(cell string, opt *Options) float64 {
	_, text := classify(cell, opt.Numbers == "comma")
	if text == "" {
		return math.NaN()
	}
	f, _ := strconv.ParseFloat(text, 64) // classify has checked the syntax
	return f
}

// isTotal reports whether a row that is not blank sums up the records before it. A label such as
// "Total" is not enough, since it could be a company, a film or one of several categories.
func (t *totals) isTotal(cells []string, opt *Options) bool {
	start := slices.IndexFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
	at := start
	for at < len(cells)-1 && (cells[at] == "" || isDigit(cells[at][0])) { // such as a year
		at++
	}

	labelled, isBare := readTotalLabel(cells[at])
	if !labelled {
		if start == 0 || t.sums == nil || t.rows < 3 {
			return false
		}
		e := t.compare(cells, start, opt)
		return e.equal > 0 && e.equal+e.empty == len(cells)-start
	}
	if cells[at] == t.label {
		return false
	}

	t.label = strings.Clone(cells[at])
	e := t.compare(cells, at+1, opt)
	if e.equal > 0 && (t.rows > 1 || e.words == 0) {
		return true
	}
	return isBare && at == start && e.words == 0 && start+e.empty+e.unknown > 0
}

// totalEvidence counts the cells of a row.
type totalEvidence struct {
	empty, words int
	equal        int // numbers that equal their column's sum, apart from rounding
	unknown      int // numbers that cannot be compared with it
}

func (t *totals) compare(cells []string, from int, opt *Options) (e totalEvidence) {
	for i := from; i < len(cells); i++ {
		sum := math.NaN()
		if i < len(t.sums) {
			sum = t.sums[i]
		}

		switch gap := math.Abs(parseNumber(cells[i], opt) - sum); {
		case isEmpty(cells[i]):
			e.empty++
		case !isFormattedNumber(cells[i]):
			e.words++
		case math.IsNaN(gap):
			e.unknown++
		case gap < 0.002*math.Abs(sum):
			e.equal++
		}
	}
	return e
}

var totalWords = strings.Fields("total totals subtotal sum totale totaal totalt summe gesamt " +
	"gesamtsumme gesamtergebnis insgesamt suma summa razem celkem итого всего 合计 合計 总计 総計 합계")

// readTotalLabel reports whether a cell starts with one of totalWords, and whether that is all.
func readTotalLabel(cell string) (labelled, isBare bool) {
	s := strings.TrimSpace(cell)
	if s == "" || isDigit(s[0]) {
		return false, false
	}
	if len(s) > len("grand ") && strings.EqualFold(s[:len("grand ")], "grand ") {
		s = s[len("grand "):]
	}

	word, rest, _ := strings.Cut(strings.TrimSuffix(s, ":"), " ")
	for _, total := range totalWords {
		if len(word) == len(total) && strings.EqualFold(word, total) {
			return true, rest == ""
		}
	}
	return false, false
}
