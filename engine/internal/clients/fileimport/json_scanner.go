package fileimport

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// JSONScanner splits its input into JSON documents, and top-level arrays into their elements.
type JSONScanner struct {
	in         *lineCounter
	decoder    *json.Decoder
	keepArrays bool
	inArray    bool
	arrays     int // top-level arrays opened so far
}

// NewJSONScanner returns a scanner that reads from in.
func NewJSONScanner(in io.Reader) *JSONScanner {
	c := &lineCounter{in: in, line: 1}
	return &JSONScanner{in: c, decoder: json.NewDecoder(c)}
}

// Next returns the next JSON document, unmodified, as the row's record value. It returns io.EOF at the end of the
// input.
func (s *JSONScanner) Next() (Row, error) {
	for {
		from := s.decoder.InputOffset()
		s.in.limit = from + MaxBytes
		more := s.decoder.More() // calling More also advances the decoder past white space
		at := s.decoder.InputOffset()
		line := s.in.lineAt(at)
		if rest := s.in.text; len(rest) == 0 || bytes.ContainsAny(rest[:1], " \t\r\n") {
			switch {
			case s.in.err != io.EOF:
				return Row{}, fmt.Errorf("line %d: %w", line, s.in.err)
			case s.inArray:
				return Row{}, fmt.Errorf("line %d: the array has no closing ]", line)
			}
			return Row{}, io.EOF
		}
		if !more && s.inArray || !s.inArray && !s.keepArrays && s.in.text[0] == '[' {
			if _, err := s.decoder.Token(); err != nil {
				return Row{}, s.locateError(err)
			}
			if s.inArray = !s.inArray; s.inArray {
				s.arrays++
			}
			continue
		}
		var text json.RawMessage
		if err := s.decoder.Decode(&text); err != nil {
			return Row{}, s.locateError(err)
		}
		end := s.decoder.InputOffset()
		row := Row{Line: s.in.lineAt(end - int64(len(text))), Size: int(end - from)}
		row.Record.Value = text
		return row, nil
	}
}

func (s *JSONScanner) locateError(err error) error {
	at := s.decoder.InputOffset()
	line := s.in.lineAt(at)
	switch {
	case s.in.err != nil && s.in.err != io.EOF:
		err = s.in.err
	case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
		err = errors.New("the JSON document has no end; look for a missing closing quote, brace or bracket")
	default:
		if s.inArray && bytes.HasPrefix(s.in.text, []byte(",")) {
			at++
			line = s.in.lineAt(at)
		}

		var text json.RawMessage
		mistake := &syntaxError{cause: err, start: line}
		if e, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(s.in.text, &text)); ok && e.Error() == err.Error() {
			// Locate the error with the offset from json.Unmarshal, because json.Decoder's offset does not count white space.
			// The offset is that of the end of the wrong character.
			_, size := utf8.DecodeLastRune(s.in.text[:e.Offset])
			mistake.before = s.in.text[:e.Offset-int64(size)]
			line = s.in.lineAt(at + int64(len(mistake.before)))
			rest, _, _ := bytes.Cut(s.in.text, []byte("\n"))
			mistake.rest = string(rest)
		}
		err = mistake
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// syntaxError is a mistake in JSON.
type syntaxError struct {
	cause  error
	start  int64  // the line on which the document starts
	before []byte // the document up to the mistake
	rest   string // the text from the mistake up to the end of its line, or of what has been read
}

func (e *syntaxError) Error() string {
	if strings.Contains(e.cause.Error(), "exceeded max depth") {
		return "the JSON document is nested more than 10,000 levels deep, which is the limit"
	}
	if e.rest == "" {
		return "the input is not JSON: " + e.cause.Error()
	}

	for _, word := range []string{"NaN", "Infinity"} {
		if strings.HasPrefix(e.rest, word) || word[:min(len(word), len(e.rest))] == e.rest {
			return fmt.Sprintf("the input is not JSON, which has no %s; write null instead", word)
		}
	}
	return fmt.Sprintf("the input is not JSON at %.20q: %v", e.rest, e.cause)
}

// lineCounter wraps a reader to map byte offsets to line numbers. It also enforces the size limit of a document.
type lineCounter struct {
	in    io.Reader
	err   error
	limit int64  // input offset beyond which the current document exceeds the size limit
	text  []byte // input that has been read but whose lines are not counted yet
	from  int64
	line  int64 // line number of the first byte in the text field
}

func (c *lineCounter) Read(b []byte) (int, error) {
	room := c.limit - c.from - int64(len(c.text))
	if room <= 0 {
		c.err = fmt.Errorf("the JSON document has more than %d bytes, the limit for one record; if it wraps an array of records, extract that array first", MaxBytes)
		return 0, c.err
	}
	n, err := c.in.Read(b[:min(int64(len(b)), room)])
	c.text = append(c.text, b[:n]...)
	if err != nil {
		c.err = err
	}
	return n, err
}

// lineAt returns the line number at a byte offset in the input. The offset must not decrease between calls.
func (c *lineCounter) lineAt(offset int64) int64 {
	n := min(max(0, int(offset-c.from)), len(c.text))
	c.line += int64(bytes.Count(c.text[:n], []byte("\n")))
	c.text, c.from = c.text[n:], c.from+int64(n)
	return c.line
}
