package fileimport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// survey holds the decisions that need more than one row.
type survey struct {
	done        bool
	guessed     bool          // the format was guessed from the content
	columns     []column      // of CSV, with their types and the evidence
	hasOffsets  bool          // the timestamps end in offsets, and are not time slots
	yearMayLead bool          // dates such as 21-Sep-25 vary as if the year came first
	orders      []order       // the orders of day, month and year that fit every date; nil if no date needed one
	backslashes bool          // quotes in CSV are escaped with a backslash
	votes       map[label]int // of all total rows, which settle the first ones
	noTotals    bool          // no row of the whole input is a total, or has the label of one
	notes       []string
}

// Survey reads the whole input, which open returns from its start each time. It returns opt with the decisions that
// must hold for every record: the format, the meaning of quotes, each column's type and the order of day and
// month. Without a survey, NewReader decides from the first lines.
func Survey(ctx context.Context, open func() io.Reader, opt Options) (Options, error) {
	if err := opt.Validate(); err != nil {
		return opt, err
	}
	s := surveyor{opt: opt, open: func() io.Reader { return contextReader{ctx, open()} }}
	err := s.run()
	return s.opt, err
}

type surveyor struct {
	opt     Options
	open    func() io.Reader
	partial bool  // the input is only a sample
	records int64 // the rows of CSV that were read
}

func (s *surveyor) notef(format string, args ...any) {
	s.opt.survey.notes = append(s.opt.survey.notes, fmt.Sprintf(format, args...))
}

func (s *surveyor) run() error {
	note := s.opt.Note
	defer func() { s.opt.Note = note }()
	s.opt.Note, s.opt.survey = nil, survey{done: true}
	if s.opt.Format == "" {
		if err := s.chooseFormat(); err != nil {
			return err
		}
	}
	switch {
	case s.opt.Format == CSV:
		return s.surveyCSV()
	case s.opt.Time != "" && s.opt.TimeFormat == "":
		return s.surveyDates()
	}
	return nil
}

// chooseFormat picks the format from the file's name or, failing that, its content.
func (s *surveyor) chooseFormat() error {
	s.opt.Format = formatByExtension[s.opt.extension()]
	if s.opt.Format != "" {
		return nil
	}
	text, err := openText(s.open(), &s.opt)
	if err != nil {
		return err
	}
	s.opt.Format, s.opt.survey.guessed = detectFormat(text), true
	if !s.opt.isLogFile() || s.opt.usesFields() {
		return nil
	}
	head, _ := text.Peek(1024)
	if !bytes.HasPrefix(bytes.TrimSpace(head), []byte("{")) {
		s.opt.Format = Lines
		return nil
	}
	err = s.eachRow(func(Row) bool { return true })
	if err != nil && !isInterruption(err) {
		s.opt.Format = Lines
		cause, _, _ := strings.Cut(err.Error(), "; ") // without the advice
		s.notef("each line is stored as text, because the file is not all JSON: %s", cause)
		return nil
	}
	return err
}

// eachRow calls visit with each row, without a key or timestamp, until it returns false.
func (s *surveyor) eachRow(visit func(Row) bool) error {
	r, err := NewReader(s.open(), s.opt)
	if err != nil {
		return err
	}
	for {
		row, err := r.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return s.opt.explain(err)
		}
		if !visit(row) {
			return nil
		}
	}
}

func (s *surveyor) surveyCSV() error {
	r, err := s.scanCSV()
	retry := func(dialect *bool, note string) {
		*dialect = true
		again, againErr := s.scanCSV()
		if *dialect = againErr == nil && !again.noted.literal; *dialect {
			r, err = again, nil
			s.notef("%s", note)
		}
	}
	if r != nil && (r.misquoted || (err != nil && r.rows.escapedQuote)) {
		retry(&s.opt.survey.backslashes, `a backslash in quotes is read as an escape, as in \" and \\, because the quotes do not pair up otherwise`)
	}
	// In the registered format for tab-separated values, a quote is an ordinary character. Spreadsheets quote as in CSV.
	if r != nil && r.layout.delimiter == '\t' && (r.merged || (errors.Is(err, errQuote) && !s.partial)) {
		retry(&s.opt.NoQuotes, "quotes are stored as ordinary characters, because they do not pair up and every line is a whole row")
	}
	if err == nil && r.noted.label && r.noted.total {
		s.opt.survey.votes = r.totals.votes
		r, err = s.scanCSV()
	}
	if r == nil {
		return err
	}
	if s.opt.survey.guessed && len(r.columns) == 1 && len(s.opt.Columns) == 0 && s.opt.HeaderLine == 0 {
		if strings.Count(r.columns[0].name, " ") >= 3 && !s.opt.usesFields() {
			s.opt.Format, s.opt.survey.notes = Lines, nil
			s.notef("each line is stored as text, because the file has no delimiter; if line 1 names a column, set %s to csv", s.opt.name("Format"))
			return nil
		}
		s.notef("the file is read as CSV with the one column %.40q; to store every line as it is, set %s to lines", r.columns[0].name, s.opt.name("Format"))
	}
	s.records = r.records
	s.opt.survey.noTotals = err == nil && !s.partial && !r.noted.label && !r.noted.total
	s.chooseTypes(r)
	if err == nil && s.opt.Time != "" && s.opt.TimeFormat == "" {
		return s.surveyDates()
	}
	return err
}

// chooseTypes decides each column's type.
func (s *surveyor) chooseTypes(r *csvReader) {
	// One file has one decimal sign, so a fraction in any column of numbers settles the others. The
	// first column does not count, since it often numbers the rows as 1.1, 1.2 and so on.
	hasFraction := slices.ContainsFunc(r.columns[min(1, len(r.columns)):], func(c column) bool {
		kind, _ := c.decide(&s.opt)
		return kind == numberType && c.hasFraction
	})

	for _, c := range r.columns {
		c.hasFraction = c.hasFraction || hasFraction
		kind, note := c.decide(&s.opt)
		c.kind, c.isText = kind, c.invalid.line > 0 && c.tally.isText()
		c.noted = note != "" && !c.forced
		s.opt.survey.columns = append(s.opt.survey.columns, c)

		switch {
		case note == "" && !c.forced && quantity.MatchString(c.first[other].text):
			s.notef("column %q is stored as text, because line %d has %.40q; for numbers, export it "+
				"without units or separators", c.name, c.first[other].line, c.first[other].text)
		case c.noted && !c.isText:
			s.notef("%s", note)
		}
	}
}

// scanCSV collects the evidence for each column's type. After an error in a row, it still returns the reader.
func (s *surveyor) scanCSV() (*csvReader, error) {
	reader, err := NewReader(s.open(), s.opt)
	if err != nil {
		return nil, err
	}
	r := reader.csv
	for {
		cells, err := r.readData()
		if err == io.EOF {
			return r, nil
		}
		if err != nil {
			return r, s.opt.explain(err)
		}
		for i := range r.columns {
			r.columns[i].observe(cells[i], r.row.line, &s.opt)
		}
	}
}

// surveyDates finds the order of day, month and year, and tells offsets from time slots. It stops
// when both are settled. Mistakes in a timestamp are left for the Reader to report.
func (s *surveyor) surveyDates() error {
	dates := dateSurvey{parser: timeParser{opt: &s.opt}}
	needsOrder := true
	err := s.eachRow(func(row Row) bool {
		text, err := timeText(row.Record.Value, s.opt.Time)
		if err != nil {
			return false
		}

		needsOrder = needsOrder && dates.observe(text)
		if slot, ok := findSlot(text); !ok || !slot.isPlausible() {
			s.opt.survey.hasOffsets = true
		}
		return needsOrder || !s.opt.survey.hasOffsets
	})
	s.opt.survey.orders = dates.decide()
	s.opt.survey.yearMayLead = dates.named.yearMayLead()
	return err
}
