package fileimport

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// csvScanner splits lines into cells. Package encoding/csv either rejects a quote inside a cell, or also accepts a quote
// that is never closed and merges the rest of the file into one cell. This scanner accepts only the first.
type csvScanner struct {
	lines     *lineScanner
	delimiter string
	trim      bool // skip spaces before each cell
	noQuotes  bool // quotes are ordinary characters
	// backslashes selects the dialect of MySQL's exports: a backslash escapes a character in quotes, and \N is null.
	backslashes bool

	// These fields describe the last row.
	cells        []string
	start        int64  // the line on which it starts
	literal      string // a cell that starts with a quote, but is not enclosed in quotes
	escapedQuote bool   // a quoted cell has \", and backslashes is not set
}

// maxColumns limits the cells of a row.
const maxColumns = 100_000

// errQuote means that a quoted cell does not end properly.
var errQuote = errors.New("a field starts with a quote that is not closed at its end")

// next returns the cells of the next row, which are valid until the next call.
func (s *csvScanner) next() ([]string, error) {
	text, err := s.lines.next()
	if err != nil {
		return nil, err
	}
	s.cells, s.start, s.literal, s.escapedQuote = s.cells[:0], s.lines.line, "", false
	limit := s.lines.offset - int64(len(text)) + MaxBytes
	row := strings.TrimPrefix(string(text), "\ufeff") // each of several joined files can have a mark
	for rest, more := row, true; more; {
		if len(s.cells) == maxColumns {
			return nil, fmt.Errorf("line %d has more than %d columns, the limit for CSV; "+
				"swap the rows and the columns, or split the table", s.start, maxColumns)
		}
		if s.trim {
			rest = strings.TrimLeft(rest, " \t")
		}
		var cell string
		if s.noQuotes || !strings.HasPrefix(rest, `"`) {
			cell, rest, more = strings.Cut(rest, s.delimiter)
			if s.backslashes && cell == `\N` {
				cell = ""
			}
		} else {
			if cell, rest, err = s.cutQuoted(rest, limit); err != nil {
				return nil, err
			}
			rest, more = strings.CutPrefix(rest, s.delimiter)
		}
		s.cells = append(s.cells, cell)
	}
	return s.cells, nil
}

// cutQuoted reads a cell that starts with a quote, and further lines up to the input offset limit if the cell continues
// there. rest is empty or starts with the delimiter.
func (s *csvScanner) cutQuoted(line string, limit int64) (cell, rest string, err error) {
	var content strings.Builder
	first := s.lines.line
	for rest = line[1:]; ; {
		part, after, closed := s.cutAtQuote(rest)
		content.WriteString(part)
		if !closed {
			text, err := s.lines.next()
			if err == io.EOF || s.lines.offset > limit {
				return "", "", fmt.Errorf("line %d: %w", first, errQuote)
			}
			if err != nil {
				return "", "", err
			}
			content.WriteByte('\n')
			rest = string(text)
			continue
		}
		var doubled bool
		if rest, doubled = strings.CutPrefix(after, `"`); !doubled {
			break
		}
		content.WriteByte('"')
	}
	if s.delimiter != " " {
		rest = strings.TrimLeft(rest, " ")
	}
	switch {
	case rest == "" || strings.HasPrefix(rest, s.delimiter):
		return content.String(), rest, nil
	case s.lines.line > first || strings.Contains(content.String(), s.delimiter):
		return "", "", fmt.Errorf("line %d: %w", first, errQuote)
	}
	// Only a part of the cell is in quotes, as in: "Big" Apple.
	s.literal, _, _ = strings.Cut(line, s.delimiter)
	return s.literal, line[len(s.literal):], nil
}

// cutAtQuote is like strings.Cut for the first quote that is not escaped. It removes the escapes before that quote.
func (s *csvScanner) cutAtQuote(text string) (before, after string, found bool) {
	if !s.backslashes {
		before, after, found = strings.Cut(text, `"`)
		s.escapedQuote = s.escapedQuote || (found && strings.HasSuffix(before, `\`))
		return before, after, found
	}
	var plain strings.Builder
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '"':
			return plain.String(), text[i+1:], true
		case text[i] == '\\' && i+1 == len(text): // it escapes the line break
			continue
		case text[i] == '\\' && (text[i+1] == '"' || text[i+1] == '\\'):
			i++
		}
		plain.WriteByte(text[i])
	}
	return plain.String(), "", false
}

// spansLines reports whether a quoted cell of the last row contains a line break.
func (s *csvScanner) spansLines() bool { return s.lines.line > s.start }

// looksMerged reports whether the last row spans lines that would each be a full row if quotes had no meaning.
func (s *csvScanner) looksMerged() bool {
	if !s.spansLines() || len(s.cells) < 2 {
		return false
	}
	for line := range strings.Lines(strings.Join(s.cells, s.delimiter)) {
		if strings.Count(line, s.delimiter) != len(s.cells)-1 {
			return false
		}
	}
	return true
}
