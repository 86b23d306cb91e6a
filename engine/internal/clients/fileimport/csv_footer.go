package fileimport

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A footer is what reports have below their last record: a total row, or lines with too few
// fields, such as "(4 rows)". A total row that is certain may also be a subtotal between records.

// maxFooterRows limits the rows that are held back while they may be a footer.
const maxFooterRows = 30

func (r *csvReader) startsFooter(row csvRow) bool {
	isShort := row.err == nil && len(row.cells) < len(r.columns) && !row.escapedQuote
	return row.total != noTotal || (isShort && r.totals.rows > 0)
}

// readFooter reads on from a row that may start the footer. It leaves in r.held the records that
// it read, and any error or the end of the input.
func (r *csvReader) readFooter(first csvRow) {
	row := first
	for row.err == nil && len(r.held) < maxFooterRows &&
		(row.total != noTotal || row.ragged || countFilled(row.cells[1:]) == 0) {
		row.cells = slices.Clone(row.cells)
		r.held = append(r.held, row)
		row = r.readRecord()
	}
	if row.err == io.EOF {
		r.held = []csvRow{{err: cmp.Or(r.skip(first), io.EOF)}}
		return
	}

	r.held = append(r.held, row)
	for i, row := range r.held {
		if row.total == surelyTotal {
			r.held[i].err = r.skip(row)
		}
	}
	r.held = slices.DeleteFunc(r.held, func(row csvRow) bool {
		return row.total == surelyTotal && row.err == nil
	})
}

// skip returns an error unless a total row, or the footer that a row starts, may be left out.
func (r *csvReader) skip(row csvRow) error {
	text := strings.Join(row.cells, string(r.layout.delimiter))
	skip := r.opt.spell("Footer", "skip")

	switch {
	case r.opt.Footer == "skip":
		if !r.noted.total {
			r.opt.notef("total rows and the footer were skipped; the first is line %d: %.60q", row.line, text)
		}
		r.noted.total = true
		return nil
	case row.ragged:
		return r.widthError(row, fmt.Sprintf("if %.40q is a total row or a note below the table, "+
			"use %s; otherwise the file may be cut short", text, skip))
	}

	advice := "use " + skip + " to leave out such rows"
	if !slices.ContainsFunc(r.held, func(row csvRow) bool { return row.ragged }) {
		advice += ", or " + r.opt.spell("Footer", "keep") + " to store them"
	}
	return fmt.Errorf("line %d: %.40q looks like a total row, and not a record; %s",
		row.line, text, advice)
}

// maxSummedCells limits the work of adding up columns. After more, the label alone decides.
const maxSummedCells = 50_000

// verdict says whether a row sums up records before it.
type verdict uint8

const (
	noTotal     verdict = iota
	maybeTotal          // if no record follows
	surelyTotal         // wherever it is
)

// totals recognizes total rows.
type totals struct {
	rows, recent  int64     // records in all, and since the last total row
	sums, earlier []float64 // by column, of all records and of those that are not recent; NaN if unknown
	label         string    // of the last row that had one, and was not surely a total
	subtotal      string    // the label of the first row that was
	above         []string  // the last record
	last          verdict
}

func (t *totals) add(cells []string, opt *Options) {
	if t.rows == 0 {
		t.sums, t.earlier = make([]float64, len(cells)), make([]float64, len(cells))
	}
	t.rows++
	t.recent++
	t.above = append(t.above[:0], cells...)
	if t.recent*int64(len(t.sums)) > maxSummedCells {
		t.sums = nil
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
	f, _ := strconv.ParseFloat(cmp.Or(text, "NaN"), 64) // classify has checked the syntax
	return f
}

// judge gives its verdict on the next row, which is not blank. A label such as "Total" is not
// enough, since it could be a company, a film or one of several categories.
func (t *totals) judge(cells []string, opt *Options) verdict {
	start := slices.IndexFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
	at := start
	for at < len(cells)-1 && (cells[at] == "" || isDigit(cells[at][0])) { // such as a year
		at++
	}

	label, previous := cells[at], t.last
	labelled, isBare := readTotalLabel(label)
	t.last = noTotal
	switch {
	case t.rows == 0 || len(cells) == 1:
	case previous != noTotal && averageLabel.MatchString(label):
		t.last = previous
	case labelled && label != t.label:
		e := t.compare(cells, at+1, opt)
		isPlain := isBare && at == start && e.words == 0
		// Spreadsheets name a subtotal after its group. Its sums may be rounded, or have a currency.
		namesGroup := e.words == 0 && e.empty > 0 && at < len(t.above) && extendsByAWord(label, t.above[at])
		switch {
		case namesGroup, e.equal > 0 && (e.words == 0 || (t.recent > 1 && (isBare || e.equal >= e.unequal))),
			label == t.subtotal, previous == surelyTotal && e.words == 0,
			isPlain && e.empty > 0 && e.unequal == 0:
			t.last, t.subtotal = surelyTotal, cmp.Or(t.subtotal, label)
		case isPlain && start+e.empty+e.unknown > 0, e.equal > 0 && t.recent > 1:
			t.last, t.label = maybeTotal, label
		default:
			t.label = label
		}
	case !labelled && start > 0 && t.sums != nil && t.rows > 2 && t.recent != 1:
		if e := t.compare(cells, start, opt); e.equal > 0 && e.equal+e.empty == len(cells)-start {
			t.last = surelyTotal
		}
	}

	if t.last == surelyTotal {
		t.recent = 0
		copy(t.earlier, t.sums)
	}
	return t.last
}

// totalEvidence counts the cells of a row.
type totalEvidence struct {
	empty, words   int
	equal, unequal int // numbers that are the sum of all or of the recent records, and others
	unknown        int // numbers that cannot be compared with it
}

func (t *totals) compare(cells []string, from int, opt *Options) (e totalEvidence) {
	for i := from; i < len(cells); i++ {
		number := parseNumber(cells[i], opt)
		isNear := func(sum float64) bool { return math.Abs(number-sum) < 0.002*math.Abs(sum) }
		switch {
		case isEmpty(cells[i]):
			e.empty++
		case !isFormattedNumber(cells[i]):
			e.words++
		case i >= len(t.sums) || math.IsNaN(number+t.sums[i]):
			e.unknown++
		case isNear(t.sums[i]) || isNear(t.sums[i]-t.earlier[i]):
			e.equal++
		default:
			e.unequal++
		}
	}
	return e
}

func extendsByAWord(label, name string) bool {
	_, rest, _ := strings.Cut(label, " ")
	front, _, _ := strings.CutLast(label, " ")
	return name != "" && (rest == name || front == name && rest != "")
}

var averageLabel = regexp.MustCompile(`^(?i: *(average|mean)[ :]*)$`)

var totalWords = strings.Fields("total totals subtotal sub-total sum totale totaal totalt summe " +
	"zwischensumme gesamt gesamtsumme gesamtergebnis insgesamt sous-total suma summa razem celkem " +
	"итого всего 合计 合計 总计 総計 小计 小計 합계")

// readTotalLabel reports whether a cell starts or ends with one of totalWords, and whether that is
// all, apart from "Grand".
func readTotalLabel(cell string) (labelled, isBare bool) {
	s := strings.TrimSuffix(strings.TrimSpace(cell), ":")
	first, rest, _ := strings.Cut(s, " ")
	last := s[strings.LastIndexByte(s, ' ')+1:]
	for _, total := range totalWords {
		if (len(first) == len(total) && strings.EqualFold(first, total)) ||
			(len(last) == len(total) && strings.EqualFold(last, total)) {
			return true, rest == "" || (rest == last && strings.EqualFold(first, "grand"))
		}
	}
	return false, false
}
