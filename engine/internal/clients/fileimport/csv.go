package fileimport

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"logbook/engine/record"
)

// csvReader converts each row to a JSON object.
type csvReader struct {
	opt        *Options
	layout     csvLayout
	rows       csvScanner
	header     []string // the header row, verbatim
	headerLine int64    // 0 without a header
	columns    []column // an unnamed column has the name ""
	origin     string   // where the column names came from, for error messages
	row        csvRow   // what readData returned last
	held       []csvRow // rows that were read ahead, because they could have been a footer
	records    int64
	totals     totals
	scratch    []byte
	merged     bool // a row looked like several rows joined by stray quotes
	misquoted  bool // a row with a quote after a backslash did not end as a row normally does
	noted      struct{ header, comma, literal, spans, total, label bool }
}

// csvRow is a row of cells, or the error that ends the input.
type csvRow struct {
	cells        []string
	line         int64
	ragged       bool // it does not have a cell for every column, or has more
	escapedQuote bool // see csvScanner
	total        verdict
	err          error
}

func newCSVReader(in *bufio.Reader, opt *Options) (*csvReader, error) {
	lines, sample, err := newLineScanner(in, opt.sampleLines())
	if err != nil {
		return nil, err
	}
	r := &csvReader{opt: opt, totals: totals{votes: map[label]int{}}}
	maps.Copy(r.totals.votes, opt.survey.votes)
	if r.layout, err = detectLayout(sample, opt); err != nil {
		whole := sample[:bytes.LastIndexByte(sample, '\n')+1] // it may end inside a character
		return nil, cmp.Or(NewTextChecker(opt).checkLines(whole, 1), err)
	}
	if opt.HeaderLine > 0 && len(skipLines(sample, r.layout.firstLine-1)) == 0 {
		return nil, fmt.Errorf("header line %d (set by %s) was not found in the first MiB of the CSV file", opt.HeaderLine, opt.name("HeaderLine"))
	}
	for range r.layout.firstLine - 1 {
		if _, err := lines.next(); err != nil && err != io.EOF {
			return nil, err
		}
	}
	lines.check = NewTextChecker(opt)
	if r.layout.skipped {
		opt.notef("line %d is the header; the text above it was skipped", r.layout.firstLine)
	}
	if r.layout.doubtful {
		opt.notef("line %d starts like a comment, and is read as the header; if it is a comment, set %s", r.layout.firstLine, opt.name("HeaderLine"))
	}
	r.rows = csvScanner{lines: lines, delimiter: string(r.layout.delimiter), trim: r.layout.padded, noQuotes: opt.NoQuotes, backslashes: opt.survey.backslashes}
	switch err := r.readHeader(); {
	case err == io.EOF:
		return r, nil
	case err != nil:
		return nil, err
	}
	if err := r.setTypes(); err != nil {
		return nil, err
	}
	return r, r.checkUnits()
}

// setTypes gives each column the type that the options or the survey chose.
func (r *csvReader) setTypes() error {
	names := columnNames(r.columns)
	for i := range r.columns {
		c := &r.columns[i]
		if i < len(r.opt.survey.columns) {
			*c = r.opt.survey.columns[i]
		}
		if r.opt.Numbers == textType {
			c.kind, c.forced = textType, true
		}
		c.prefix = append(appendString(nil, c.name), ':')
	}
	for _, name := range slices.Sorted(maps.Keys(r.opt.Types)) {
		wanted := strings.TrimSpace(name)
		i := slices.Index(names, wanted)
		if i < 0 {
			i = slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, wanted) })
		}
		if i < 0 {
			return fmt.Errorf("%s names the column %q; the columns are %.400s", r.opt.name("Types"), name, quoteAll(names))
		}
		r.columns[i].kind, r.columns[i].forced = parseType(r.opt.Types[name]), true
	}
	return nil
}

// backslashAdvice is for input in which only some rows, or only those after a pipe's first lines, escape quotes.
const backslashAdvice = `it has a quote after a backslash (\"), which is an escape only if the whole file can be read that way; ` +
	`double the quote instead (""), or load a file instead of a pipe`

// readRow returns the next row that is not blank.
func (r *csvReader) readRow() ([]string, error) {
	for {
		cells, err := r.rows.next()
		if errors.Is(err, errQuote) && r.rows.escapedQuote {
			return nil, fmt.Errorf("%w; %s; %s", err, backslashAdvice, r.opt.linesAdvice())
		}
		if errors.Is(err, errQuote) {
			return nil, fmt.Errorf("%w; double each quote inside a quoted field, or set %s if quotes are ordinary characters; %s",
				err, r.opt.name("NoQuotes"), r.opt.linesAdvice())
		}
		if err != nil {
			return nil, err
		}
		r.noteQuotes()
		if countFilled(cells) > 0 {
			return cells, nil
		}
	}
}

// noteQuotes warns once about each use of quotes in the last row that may not mean what the scanner took it for.
func (r *csvReader) noteQuotes() {
	if r.rows.literal != "" && !r.noted.literal {
		r.noted.literal = true
		note := fmt.Sprintf("line %d: the field %.40s is only partly in quotes, so they are kept", r.rows.start, r.rows.literal)
		if r.rows.escapedQuote {
			note += "; " + backslashAdvice
		}
		r.opt.notef("%s", note)
	}
	r.misquoted = r.misquoted || (r.rows.escapedQuote && (r.rows.literal != "" || r.rows.looksMerged()))
	merged := r.rows.looksMerged()
	r.merged = r.merged || merged
	if (merged || (r.rows.spansLines() && r.layout.delimiter == '\t')) && !r.noted.spans {
		r.noted.spans = true
		r.opt.notef("lines %d to %d are one record, because a quoted field spans them; if quotes are ordinary characters, set %s",
			r.rows.start, r.rows.lines.line, r.opt.name("NoQuotes"))
	}
}

// readRecord returns the next row that is neither blank nor a copy of the header.
func (r *csvReader) readRecord() csvRow {
	cells, err := r.readRow()
	for ; err == nil && r.repeatsHeader(cells); cells, err = r.readRow() {
		if !r.noted.header {
			r.noted.header = true
			r.opt.notef("line %d repeats the header; such lines are skipped", r.rows.start)
		}
	}
	if err != nil {
		return csvRow{err: err}
	}

	row := csvRow{cells: cells, line: r.rows.start, escapedQuote: r.rows.escapedQuote}
	row.ragged = len(cells) < len(r.columns) || countFilled(cells[len(r.columns):]) > 0
	if len(r.columns) == 1 && r.opt.mayContradictSample(row.line) {
		row.err = r.confirmOneColumn(row)
	}
	if row.err == nil && r.records <= maxUnitRows && 0 < r.opt.shortSample && r.opt.shortSample < int(row.line) {
		r.layout.table = append(r.layout.table, sampleRow{cells: slices.Clone(cells), line: int(row.line)})
		row.err = r.checkUnits()
	}
	if r.opt.Footer != "keep" && !r.opt.survey.noTotals && !row.ragged && !row.escapedQuote {
		row.total = r.totals.judge(cells, r.opt)
	}
	return row
}

// readData returns the cells of the next record, with one for every column, and sets r.row.
func (r *csvReader) readData() ([]string, error) {
	for {
		if len(r.held) == 0 {
			r.readAhead()
		}
		r.row = r.held[0]
		r.held = slices.Delete(r.held, 0, 1)
		if r.row.err != nil || r.row.total != surelyTotal {
			break
		}
		if err := r.skip(r.row); err != nil {
			return nil, err
		}
	}

	switch {
	case r.row.err != nil:
		return nil, r.row.err
	case r.row.ragged:
		return nil, r.widthError(r.row, r.widthAdvice(r.row))
	case r.row.total != noTotal && !r.noted.label:
		r.noted.label = true
		r.opt.notef("line %d is stored, because it is not the sum of the rows above it; remove it and "+
			"any like it if they are totals: %.60q", r.row.line, strings.Join(r.row.cells, string(r.layout.delimiter)))
	}
	r.records++
	return r.row.cells, nil
}

func (r *csvReader) widthError(row csvRow, advice string) error {
	return fmt.Errorf("line %d: wrong number of fields: found %d separated by %q, but %s has %d; %s",
		row.line, len(row.cells), r.layout.delimiter, r.origin, len(r.columns), advice)
}

// widthAdvice says how to load a file with a ragged row above its last record.
func (r *csvReader) widthAdvice(row csvRow) string {
	switch {
	case row.escapedQuote:
		return backslashAdvice + "; " + r.opt.linesAdvice()
	case len(r.columns) == 1 && r.opt.Delimiter == "":
		return fmt.Sprintf("if the file has one column, %s; otherwise set %s or %s",
			r.layout.oneColumnAdvice(r.opt), r.opt.name("HeaderLine"), r.opt.name("Columns"))
	case r.records == 0 && len(row.cells) > len(r.columns):
		return r.namesAdvice(row) + ", or fix the row"
	}
	return fmt.Sprintf("fix the row, or set %s or %s; %s",
		r.opt.name("Delimiter"), r.opt.name("HeaderLine"), r.opt.linesAdvice())
}

func (r *csvReader) repeatsHeader(cells []string) bool {
	return len(r.header) > 1 && slices.Equal(cells, r.header)
}

func (r *csvReader) next() (Row, error) {
	from := r.rows.lines.offset
	cells, err := r.readData()
	if err != nil {
		return Row{}, err
	}
	value, err := r.encodeRow(cells)
	if err != nil {
		return Row{}, fmt.Errorf("line %d: %w", r.row.line, err)
	}
	return Row{Record: record.Record{Value: value}, Line: r.row.line, Size: int(r.rows.lines.offset - from)}, nil
}
