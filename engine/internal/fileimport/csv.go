package fileimport

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"logbook/engine/record"
)

// csvReader converts each row to a JSON object.
type csvReader struct {
	opt     *Options
	layout  csvLayout
	in      *csvInput
	rows    *csv.Reader
	line    int64    // line number of the last row read
	header  []string // the header row, verbatim
	names   []string // column names; "" for an unnamed column
	origin  string   // where the column names came from, for error messages
	scratch []byte
	kinds   []columnKinds
	noted   struct{ header, comma bool }
}

// columnKinds records whether numbers, text or both have been seen in a CSV column.
type columnKinds struct{ number, text bool }

func newCSVReader(in *bufio.Reader, opt *Options) (*csvReader, error) {
	sample, err := readSample(in, sampleLines+opt.HeaderLine)
	if err != nil {
		return nil, err
	}
	r := &csvReader{opt: opt, in: &csvInput{budget: MaxBytes}}
	if at := bytes.IndexAny(sample, "\r\n"); at >= 0 && sample[at] == '\r' && !bytes.HasPrefix(sample[at:], []byte("\r\n")) {
		r.in.bareCR, sample = true, bytes.ReplaceAll(sample, []byte("\r"), []byte("\n"))
	}
	if r.layout, err = detectLayout(sample, opt); err != nil {
		return nil, err
	}
	for line := 1; line < r.layout.firstLine && len(sample) > 0; line++ {
		_, sample, _ = bytes.Cut(sample, []byte("\n"))
	}
	if opt.HeaderLine > 0 && len(sample) == 0 {
		return nil, fmt.Errorf("header line %d (set by %s) was not found in the first MiB of the CSV file", opt.HeaderLine, opt.name("HeaderLine"))
	}
	if r.layout.skipped {
		opt.notef("line %d is the header; the text above it was skipped", r.layout.firstLine)
	}
	r.in.in = io.MultiReader(bytes.NewReader(sample), in)
	r.rows = csv.NewReader(r.in)
	r.rows.Comma, r.rows.TrimLeadingSpace, r.rows.FieldsPerRecord, r.rows.ReuseRecord = r.layout.delimiter, r.layout.padded, -1, true
	if err := r.readHeader(); err != nil && err != io.EOF {
		return nil, err
	}
	return r, nil
}

var datePrefix = regexp.MustCompile(`^\d{1,4}[-/.]\d\d?[-/.]\d{1,4}`)

func (r *csvReader) readHeader() error {
	names := r.opt.Columns
	r.origin = r.opt.name("Columns")
	if len(names) == 0 || r.opt.HeaderLine > 0 {
		cells, err := r.readRow()
		if err != nil {
			return err
		}
		if r.header = slices.Clone(cells); len(names) == 0 {
			names, r.origin = r.header, fmt.Sprintf("the header in line %d", r.line)
		}
	}
	guessed := len(r.opt.Columns) == 0 && r.opt.HeaderLine == 0
	seen := map[string]bool{}
	for i, name := range names {
		switch name = strings.TrimSpace(name); {
		case guessed && (isNumber(name) || datePrefix.MatchString(name)):
			return fmt.Errorf("line %d: expected a header, but %.40q looks like data; name the columns with %s, or set %s to the line of the header",
				r.line, name, r.opt.name("Columns"), r.opt.name("HeaderLine"))
		case name != "" && seen[name]:
			return fmt.Errorf("%s has two columns named %.40q; rename one", r.origin, name)
		case name == "" && i == 0 && !slices.Contains(names, indexColumn):
			name = indexColumn
		}
		seen[name] = true
		r.names = append(r.names, name)
	}
	for len(r.names) > 1 && r.names[len(r.names)-1] == "" {
		r.names = r.names[:len(r.names)-1]
	}
	r.kinds = make([]columnKinds, len(r.names))
	return nil
}

// indexColumn is the name given to an unnamed first column, which is how pandas and R export row labels.
const indexColumn = "_index"

// readRow returns the next row that is not blank.
func (r *csvReader) readRow() ([]string, error) {
	above := r.layout.firstLine - 1
	for {
		r.in.budget = MaxBytes
		cells, err := r.rows.Read()
		if err == io.EOF {
			return nil, err
		}
		if e, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("line %d: %w; enclose the field in quotes, and double each quote inside it", above+e.StartLine, e.Err)
		}
		if err != nil {
			return nil, fmt.Errorf("after line %d: %w", r.line, err)
		}
		line, _ := r.rows.FieldPos(0)
		r.line = int64(above + line)
		if slices.ContainsFunc(cells, func(s string) bool { return !utf8.ValidString(s) }) {
			return nil, fmt.Errorf("line %d: %w", r.line, errNotUTF8)
		}
		if countFilled(cells) > 0 {
			return cells, nil
		}
	}
}

func (r *csvReader) next() (Row, error) {
	from := r.rows.InputOffset()
	cells, err := r.readRow()
	for ; err == nil && r.repeatsHeader(cells); cells, err = r.readRow() {
		if !r.noted.header {
			r.noted.header = true
			r.opt.notef("line %d repeats the header; such lines are skipped", r.line)
		}
	}
	if err != nil {
		return Row{}, err
	}
	value, err := r.encodeRow(cells)
	if err != nil {
		return Row{}, fmt.Errorf("line %d: %w", r.line, err)
	}
	return Row{Record: record.Record{Value: value}, Line: r.line, Size: int(r.rows.InputOffset() - from)}, nil
}

func (r *csvReader) repeatsHeader(cells []string) bool {
	return len(r.header) > 1 && strings.TrimPrefix(cells[0], "\ufeff") == r.header[0] && slices.Equal(cells[1:], r.header[1:])
}

func (r *csvReader) encodeRow(cells []string) (_ []byte, err error) {
	if len(cells) < len(r.names) || countFilled(cells[len(r.names):]) > 0 {
		return nil, fmt.Errorf("wrong number of fields: found %d separated by %q, but %s has %d; fix the row, or set %s or %s",
			len(cells), r.layout.delimiter, r.origin, len(r.names), r.opt.name("Delimiter"), r.opt.name("HeaderLine"))
	}
	out := append(r.scratch[:0], '{')
	for i, name := range r.names {
		if (name == "" || name == indexColumn) && strings.TrimSpace(cells[i]) == "" {
			continue
		}
		if name == "" {
			return nil, fmt.Errorf("column %d contains %.40q, but has no name in %s; give it one", i+1, cells[i], r.origin)
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		if out, err = r.appendCell(append(appendString(out, name), ':'), cells[i]); err != nil {
			return nil, fmt.Errorf("column %q: %w", name, err)
		}
		if cells[i] != "" {
			r.noteMixedColumn(i, cells[i], out[len(out)-1] == '"')
		}
	}
	r.scratch = append(out, '}')
	return bytes.Clone(r.scratch), nil
}

// noteMixedColumn warns once about a column with both numbers and text, such as "n/a" or "(5.25)" among amounts.
func (r *csvReader) noteMixedColumn(column int, cell string, isText bool) {
	before := r.kinds[column]
	now := columnKinds{number: before.number || !isText, text: before.text || isText}
	if r.kinds[column] = now; now != before && now.number && now.text {
		r.opt.notef("line %d: with %.40q, column %q has both numbers and text; to store every field as a string, set %s to text",
			r.line, cell, r.names[column], r.opt.name("Numbers"))
	}
}

var commaNumber = regexp.MustCompile(`^-?(0|[1-9]\d*|[1-9]\d{0,2}(\.\d{3})+)(,\d+)?([eE][-+]?\d+)?$`)

// appendCell appends a cell as a JSON number, string or null. A number keeps its digits exactly.
func (r *csvReader) appendCell(out []byte, cell string) ([]byte, error) {
	switch s := strings.TrimSpace(cell); {
	case r.opt.Numbers == "text":
	case cell == "":
		return append(out, "null"...), nil
	case r.opt.Numbers == "comma" && strings.ContainsAny(s, ".,"):
		if commaNumber.MatchString(s) {
			return append(out, strings.Replace(strings.ReplaceAll(s, ".", ""), ",", ".", 1)...), nil
		}
	case isNumber(s):
		return append(out, s...), nil
	case r.opt.Numbers == "" && !r.noted.comma && strings.Contains(s, ",") && commaNumber.MatchString(s):
		if r.layout.delimiter == ';' {
			return nil, fmt.Errorf(`%.40q may have a decimal comma; set %s to comma (read it as a number) or point (keep it as text)`, s, r.opt.name("Numbers"))
		}
		r.noted.comma = true
		r.opt.notef("line %d: %.40q is stored as text; if that is a decimal comma, set %s to comma", r.line, s, r.opt.name("Numbers"))
	}
	return appendString(out, cell), nil
}

// isNumber reports whether s is a JSON number. Identifiers like 007 and +4930123 are not.
func isNumber(s string) bool {
	digitsOnly := true
	for i := range len(s) {
		if c := s[i]; c == '+' || c == '-' || c == '.' || c == 'e' || c == 'E' {
			digitsOnly = false
		} else if c < '0' || c > '9' {
			return false
		}
	}
	return s != "" && (digitsOnly && s[0] != '0' || json.Valid([]byte(s)))
}

// appendString appends valid UTF-8 as a JSON string.
func appendString(out []byte, s string) []byte {
	out = append(out, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			out = append(out, '\\', c)
		case c == '\n':
			out = append(out, `\n`...)
		case c == '\t':
			out = append(out, `\t`...)
		case c < ' ':
			out = fmt.Appendf(out, `\u%04x`, c)
		default:
			out = append(out, c)
		}
	}
	return append(out, '"')
}

// csvInput wraps a reader to limit the size of a CSV row and to convert CR line endings to LF.
type csvInput struct {
	in     io.Reader
	budget int
	bareCR bool
}

func (c *csvInput) Read(b []byte) (int, error) {
	if c.budget <= 0 {
		return 0, fmt.Errorf("the next row has more than %d bytes; look for a quote that is not closed", MaxBytes)
	}
	n, err := c.in.Read(b)
	c.budget -= n
	if c.bareCR {
		copy(b, bytes.ReplaceAll(b[:n], []byte("\r"), []byte("\n")))
	}
	return n, err
}
