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

// readAhead puts the next row into r.held. If that may start the footer, it reads on to the next
// record or error. A footer that does reach the end of the input is refused or left out.
func (r *csvReader) readAhead() {
	row := r.readRecord()
	isShort := len(row.cells) < len(r.columns) && !row.escapedQuote && r.records > 0
	mayBeFooter := isShort || row.total >= maybeTotal
	for mayBeFooter && row.err == nil && len(r.held) < maxFooterRows &&
		(row.total >= maybeTotal || row.ragged || countFilled(row.cells[1:]) == 0) {
		row.cells = slices.Clone(row.cells)
		r.held = append(r.held, row)
		row = r.readRecord()
	}

	if row.err == io.EOF && len(r.held) > 0 {
		row.err = cmp.Or(r.skip(r.held[0]), io.EOF)
		r.held = nil
	}
	r.held = append(r.held, row)
}

// skip returns an error unless a total row, or the footer that a row starts, may be left out.
func (r *csvReader) skip(row csvRow) error {
	text := strings.Join(row.cells, string(r.layout.delimiter))
	skip := r.opt.spell("Footer", "skip")

	switch {
	case r.opt.Footer == "skip":
		if !r.noted.total {
			r.opt.notef("rows that look like totals or a footer are skipped; the first is line %d: %.60q", row.line, text)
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

// verdict says whether a row sums up records before it.
type verdict uint8

const (
	noTotal     verdict = iota
	onlyLabel           // a record that has the label of a total
	maybeTotal          // if no record follows
	surelyTotal         // wherever it is
)

const (
	maxHeldBytes = 4 << 20 // of the records that are kept to be added up
	maxVotes     = 20      // settle a label for the rest of the input
)

// totals recognizes total rows: those with the sum of the records above them. A label is not
// enough, since "Total" could be a company, a film or one of several categories.
type totals struct {
	above       []summand
	read, spent int           // the bytes of all records, and the work of adding them up
	votes       map[label]int // 2 for each sum, 1 for each copy of one record, -2 for neither
	last        verdict
}

type summand struct {
	cells   []string
	end     int  // totals.read after this record
	isFirst bool // of the table, or after a total
}

// label stands for the cells in a column that start or end with one of totalWords.
type label struct {
	column   int    // from 1, or 0 for no label
	bare     string // the cell, if it has no other word than "Grand"
	hasWords bool   // other cells of the row have text
}

// judge gives its verdict on the next row, which is not blank.
func (t *totals) judge(cells []string, opt *Options) verdict {
	l, previous := findLabel(cells), t.last
	t.last = noTotal
	switch {
	case len(cells) == 1:
	case previous >= maybeTotal && slices.ContainsFunc(cells, averageLabel.MatchString):
		t.last = previous
	case l.column > 0 || (countFilled(cells[:1]) == 0 && len(t.above) > 2 && previous != surelyTotal):
		t.last = t.weigh(cells, l, opt)
	}
	if t.last == surelyTotal {
		return t.last
	}

	for _, cell := range cells {
		t.read += 16 + len(cell)
	}
	t.above = append(t.above, summand{slices.Clone(cells), t.read, t.above == nil || previous != noTotal})
	for t.read-t.above[0].end > maxHeldBytes {
		t.above = t.above[1:]
	}
	return t.last
}

// weigh judges a row by its sums, and by those of the other rows with its label.
func (t *totals) weigh(cells []string, l label, opt *Options) verdict {
	var figures, words []int
	for i, cell := range cells {
		if isFormattedNumber(cell) {
			figures = append(figures, i)
		} else if !isEmpty(cell) && findLabel(cells[i:i+1]).column == 0 {
			words, l.hasWords = append(words, i), true
		}
	}

	votes, parts, needed := t.votes[l], 0, (len(figures)+1)/2
	isBare, isPlain, isLong := l.bare != "", !l.hasWords && votes >= 0, t.read > maxHeldBytes
	isSparse := isPlain && slices.ContainsFunc(cells, isEmpty)
	switch {
	case l.column == 0 && !l.hasWords && t.countParts(cells, figures, nil, len(figures), opt) > 1,
		isBare && isSparse && (figures == nil || isLong), isBare && votes >= maxVotes:
		return surelyTotal
	case l.column == 0:
		return noTotal
	case isBare || isPlain:
		needed = 1
	}

	// The parts share the row's words, such as its region, but the last ones may be like "all".
	for n := len(words); n >= 0 && parts < 2 && votes > -maxVotes; n-- {
		parts = max(parts, t.countParts(cells, figures, words[:n], needed, opt))
	}
	t.votes[l] += cmp.Or(min(parts, 2), -2)

	switch {
	case parts > 1 && votes >= -2, parts == 1 && (votes > 0 || isPlain), isBare && votes > 2:
		return surelyTotal
	case isBare && isPlain && (isSparse || isLong):
		return maybeTotal
	case isBare || isSparse || parts > 0 || votes < 0:
		return onlyLabel
	}
	return noTotal
}

// countParts returns how many records add up to at least the needed number of a row's figures,
// or 0. They have the row's words, and reach back to the start of the table or to another total.
func (t *totals) countParts(cells []string, figures, words []int, needed int, opt *Options) int {
	sums, n := make([]float64, len(cells)), 0
	for _, s := range slices.Backward(t.above) {
		if figures == nil || t.spent > t.read+maxHeldBytes { // the work stays linear in the input
			break
		}
		t.spent++
		if !slices.ContainsFunc(words, func(i int) bool { return s.cells[i] != cells[i] }) {
			n, t.spent = n+1, t.spent+len(figures)
			for _, i := range figures {
				part, _ := parseFigure(s.cells[i], opt)
				sums[i] += part
			}
		}
		if !s.isFirst {
			continue
		}
		if n == 0 && findLabel(s.cells).column == 0 {
			break // the last group has no part
		}

		equal, others := 0, 0
		for _, i := range figures {
			figure, unit := parseFigure(cells[i], opt)
			rounding := min(unit*float64(n/2), 0.02*math.Abs(figure))
			if math.Abs(figure-sums[i]) < max(rounding*1.01, 0.002*math.Abs(figure)) {
				equal++
			} else if figure != sums[i] {
				others++
			}
		}
		if n > 1 && equal > 0 && len(figures)-others >= needed {
			return n
		}
		if n > 0 && others == 0 { // a copy of one record, or a sum of zeros
			return 1
		}
	}
	return 0
}

// parseFigure returns the value of a cell such as $1,200.50 or (7), or else 0, and the value of its
// last digit.
func parseFigure(cell string, opt *Options) (value, unit float64) {
	s := strings.TrimFunc(cell, isSign)
	whole, fraction, _ := strings.CutLast(s, ".")
	if opt.Numbers == "comma" || strings.Contains(fraction, ",") || decimalComma.MatchString(s) {
		whole, fraction, _ = strings.CutLast(s, ",")
	}
	value, _ = strconv.ParseFloat("0"+strings.Join(strings.FieldsFunc(whole, isDigitSeparator), "")+"."+fraction, 64)
	if strings.ContainsAny(cell, "-−(") {
		value = -value
	}
	return value, math.Pow10(-len(fraction))
}

var (
	decimalComma = regexp.MustCompile(`,\d\d?$`)
	averageLabel = regexp.MustCompile(`^(?i: *(average|mean)[ :]*)$`)
)

// totalWords is indexed by toLower of the first byte, because every cell is looked up.
var totalWords = func() (index [256][]string) {
	for word := range strings.FieldsSeq("total totals subtotal sub-total sum totale totaal totalt " +
		"summe zwischensumme gesamt gesamtsumme gesamtergebnis insgesamt sous-total suma summa " +
		"razem celkem итого всего 合计 合計 总计 総計 小计 小計 합계") {
		index[toLower(word[0])] = append(index[toLower(word[0])], word)
	}
	return index
}()

func isTotalWord(s string) bool {
	isSame := func(word string) bool { return len(s) == len(word) && strings.EqualFold(s, word) }
	return slices.ContainsFunc(totalWords[toLower(s[0])], isSame)
}

// findLabel returns the first bare label of a row, or else the last of the others.
func findLabel(cells []string) (l label) {
	for i, cell := range cells {
		if cell == "" || isDigit(cell[0]) && isDigit(cell[len(cell)-1]) {
			continue
		}
		s := strings.TrimFunc(cell, isSign)
		first, rest, _ := strings.Cut(s, " ")
		last := s[strings.LastIndexByte(s, ' ')+1:]
		switch {
		case s == "" || !isTotalWord(last) && (rest == "" || !isTotalWord(first)):
		case rest == "" || rest == last && strings.EqualFold(first, "grand"):
			return label{column: i + 1, bare: s}
		default:
			l.column = i + 1
		}
	}
	return l
}
