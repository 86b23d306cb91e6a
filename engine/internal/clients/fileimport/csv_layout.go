package fileimport

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// csvLayout is a candidate delimiter and header line for a CSV file, with counts of how well they fit its first lines.
type csvLayout struct {
	delimiter    rune
	firstLine    int  // line number of the header, or of the data if there is no header
	skipped      bool // lines above firstLine, such as a title, were skipped
	doubtful     bool // the header may be a comment
	padded       bool // a space follows each delimiter of the header
	width        int
	matching     int         // rows with as many columns as the header, including the header
	others       int         // rows below the header with a different number of columns
	quotes       int         // quotes that remain in the cells
	above, table []sampleRow // the sample's rows before firstLine, and from there on
	titles       []sampleRow // the rows of above that are not comments
	sample       []byte
}

type sampleRow struct {
	cells      []string
	line       int
	afterBlank bool
}

// cell returns the row's cell in a column, or "" if the row is too short.
func (r sampleRow) cell(column int) string {
	if column >= len(r.cells) {
		return ""
	}
	return r.cells[column]
}

// sepLine matches a first line such as "sep=;", with which Excel declares a CSV file's delimiter.
var sepLine = regexp.MustCompile(`^"?(?i:sep)=([^"\r\n])"?[,;\t]*\r?(\n|$)`)

// detectLayout finds the delimiter and the header in the first lines of a CSV input.
func detectLayout(sample []byte, opt *Options) (csvLayout, error) {
	delimiters, start := "\t|;,", max(1, opt.HeaderLine)
	if opt.extension() == ".csv" {
		delimiters = ",\t|;"
	}
	sample = bytes.ReplaceAll(sample, []byte("\n\ufeff"), []byte("\n")) // in joined files
	if opt.NoQuotes {
		sample = bytes.ReplaceAll(sample, []byte(`"`), []byte("'"))
	}
	if m := sepLine.FindSubmatch(sample); m != nil {
		delimiters, start = string(m[1]), max(2, start)
	}
	if opt.Delimiter != "" {
		delimiters = opt.Delimiter
	}
	explicit := opt.HeaderLine > 0 || len(opt.Columns) > 0
	var candidates []csvLayout
	var short csvLayout
	for _, delimiter := range delimiters {
		rows := parseSample(sample, delimiter, start)
		comments, header, doubtful := 0, 0, false
		if !explicit {
			comments, doubtful = skipComments(rows)
			header = comments + findHeader(rows[comments:])
		}
		if header < comments || len(rows) == 0 {
			continue
		}
		l := measureLayout(rows, header, delimiter)
		l.doubtful = doubtful && header == comments
		l.titles = rows[comments:header]
		if l.width < 2 || (header > comments && l.matching <= max(1, l.others)) || (l.skipped && l.matching <= l.others) {
			continue // wrong delimiter: it does not split enough rows into a consistent set of columns
		}
		if isColumn(rows[comments:header+1], l.matching) {
			short = l
			continue
		}
		if delimiter == '\t' && opt.isTabFile() {
			return l, nil
		}
		candidates = append(candidates, l)
	}

	if len(candidates) > 0 {
		best, err := chooseLayout(candidates, opt)
		best.sample = sample
		if err == nil && len(delimiters) > 1 && best.delimiter != '\t' {
			err = best.checkTitle(opt)
		}
		return best, cmp.Or(err, best.checkPreamble(opt))
	}

	best := csvLayout{delimiter: ',', firstLine: start, sample: sample}
	if only := []rune(delimiters); len(only) == 1 {
		best.delimiter = only[0]
	} else if opt.isTabFile() {
		best.delimiter = '\t'
	}
	rows := parseSample(sample, best.delimiter, start)
	if comments, doubtful := skipComments(rows); !explicit && !opt.survey.guessed && len(rows) > 0 {
		best.above = rows[:comments]
		rows = rows[comments:]
		best.firstLine, best.skipped, best.doubtful = rows[0].line, comments > 0, doubtful
	}
	best.table = rows
	if short.width > 0 {
		opt.notef("the file is read as one column; if line %d is the header of a table, set %s", short.firstLine, opt.name("HeaderLine"))
	}
	return best, best.checkPreamble(opt)
}

// chooseLayout returns the layout in which the most rows are as wide as the header. A tie is an
// error, unless the options, the quotes or the spaces settle it.
func chooseLayout(all []csvLayout, opt *Options) (csvLayout, error) {
	all = keepLeast(all, func(l csvLayout) int { return -l.matching })
	all = keepLeast(all, func(l csvLayout) int { return l.others })
	all = keepLeast(all, func(l csvLayout) int { return l.quotes })
	all = prefer(all, func(l csvLayout) bool { return l.width == len(opt.Columns) })
	all = prefer(all, func(l csvLayout) bool { return l.delimiter != ',' || opt.Numbers != "comma" })

	best := keepLeast(all, func(l csvLayout) int { return -l.width })[0]
	if best.matching == 1 || best.delimiter == '\t' { // a column's name has no tab
		return best, nil
	}
	for _, l := range all {
		isPunctuation := l.padded && !best.padded && l.width < best.width
		if l.delimiter != best.delimiter && !isPunctuation {
			return best, fmt.Errorf("line %d: cannot tell the delimiter, because both %q and %q "+
				"fit every row; use %s or %s", best.firstLine, best.delimiter, l.delimiter,
				opt.spell("Delimiter", string(best.delimiter)), opt.spell("Delimiter", string(l.delimiter)))
		}
	}
	return best, nil
}

// keepLeast returns the layouts with the lowest cost.
func keepLeast(all []csvLayout, cost func(csvLayout) int) []csvLayout {
	least := cost(slices.MinFunc(all, func(a, b csvLayout) int { return cost(a) - cost(b) }))
	return prefer(all, func(l csvLayout) bool { return cost(l) == least })
}

// prefer returns the layouts that are better, or all of them if none is.
func prefer(all []csvLayout, better func(csvLayout) bool) []csvLayout {
	if !slices.ContainsFunc(all, better) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(l csvLayout) bool { return !better(l) })
}

// oneColumnAdvice says how to read each line as one field.
func (l *csvLayout) oneColumnAdvice(opt *Options) string {
	for _, delimiter := range []string{"\t", "|", ";"} {
		if !bytes.Contains(l.sample, []byte(delimiter)) {
			return "use " + opt.spell("Delimiter", delimiter)
		}
	}
	return "set " + opt.name("Delimiter") + " to a character that the file does not contain"
}

func measureLayout(rows []sampleRow, header int, delimiter rune) csvLayout {
	cells := rows[header].cells
	l := csvLayout{delimiter: delimiter, firstLine: rows[header].line, skipped: header > 0, width: len(cells)}
	l.padded = delimiter != '\t' && !slices.ContainsFunc(cells[1:], func(s string) bool { return !strings.HasPrefix(s, " ") })
	l.above, l.table = rows[:header], rows[header:]
	for _, row := range l.table {
		l.quotes += strings.Count(strings.Join(row.cells, ""), `"`)
		if len(row.cells) >= l.width && countFilled(row.cells[l.width:]) == 0 {
			l.matching++
		} else {
			l.others++
		}
	}
	return l
}

// parseSample returns the sample's non-blank rows, beginning at line number start. It tolerates bad quoting, which
// csvReader reports later.
func parseSample(sample []byte, delimiter rune, start int) (rows []sampleRow) {
	r := csv.NewReader(bytes.NewReader(skipLines(sample, start-1)))
	r.Comma, r.FieldsPerRecord, r.LazyQuotes = delimiter, -1, true
	for next := 1; ; {
		cells, err := r.Read()
		if err != nil {
			return rows
		}
		if line, _ := r.FieldPos(0); countFilled(cells) > 0 {
			rows = append(rows, sampleRow{cells: cells, line: start - 1 + line, afterBlank: line > next})
			next = line + 1 + strings.Count(strings.Join(cells, ""), "\n")
		}
	}
}

func skipLines(text []byte, n int) []byte {
	for ; n > 0 && len(text) > 0; n-- {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text
}

func countFilled(cells []string) (n int) {
	for _, cell := range cells {
		if strings.TrimSpace(cell) != "" {
			n++
		}
	}
	return n
}
