package fileimport

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"
)

// JSONScanner splits its input into JSON documents, and top-level arrays into their elements.
type JSONScanner struct {
	in         *lineCounter
	decoder    *jsontext.Decoder
	keepArrays bool
	arrays     int // top-level arrays opened so far
}

// NewJSONScanner returns a scanner that reads from in.
func NewJSONScanner(in io.Reader) *JSONScanner {
	c := &lineCounter{in: in, line: 1}
	decoder := jsontext.NewDecoder(c, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return &JSONScanner{in: c, decoder: decoder}
}

// Next returns the next JSON document, unmodified, as the row's record value. It returns io.EOF at the end of the
// input.
func (s *JSONScanner) Next() (Row, error) {
	for {
		from := s.decoder.InputOffset()
		s.in.room = MaxBytes - len(s.decoder.UnreadBuffer())
		switch kind, inArray := s.decoder.PeekKind(), s.decoder.StackDepth() > 0; {
		case kind == '[' && !inArray && !s.keepArrays:
			s.arrays++
			fallthrough
		case kind == ']' && inArray:
			_, _ = s.decoder.ReadToken() // PeekKind has checked it
			continue
		}

		text, err := s.decoder.ReadValue()
		if err != nil {
			return Row{}, s.locateError(err)
		}
		row := Row{Line: s.in.lineAt(s.decoder.UnreadBuffer()) - countLines(text), Size: int(s.decoder.InputOffset() - from)}
		row.Record.Value = bytes.Clone(text)
		return row, nil
	}
}

func (s *JSONScanner) locateError(err error) error {
	unread := s.decoder.UnreadBuffer()
	document := bytes.TrimLeft(unread, ", \t\r\n")
	line := s.in.lineAt(document)

	switch mistake, isSyntax := errors.AsType[*jsontext.SyntacticError](err); {
	case s.in.err != nil && s.in.err != io.EOF:
		err = s.in.err
	case !isSyntax:
		return err // io.EOF
	case mistake.Err == io.ErrUnexpectedEOF && len(document) == 0:
		line, err = s.in.lineAt(unread), errors.New("the array has no closing ]")
	case mistake.Err == io.ErrUnexpectedEOF:
		err = errors.New("the JSON document has no end; look for a missing closing quote, brace or bracket")
	default:
		at := mistake.ByteOffset - s.decoder.InputOffset()
		rest, _, _ := bytes.Cut(unread[at:], []byte("\n"))
		err = &syntaxError{cause: mistake.Err, start: s.in.lineAt(unread), before: unread[:at], rest: string(rest)}
		line = s.in.lineAt(unread[at:])
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// syntaxError is a mistake in JSON.
type syntaxError struct {
	cause  error
	before []byte // the text from the previous document up to the mistake
	start  int64  // the line on which that text starts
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
		if strings.HasPrefix(e.rest, word) || strings.HasPrefix(word, e.rest) {
			return fmt.Sprintf("the input is not JSON, which has no %s; write null instead", word)
		}
	}
	return fmt.Sprintf("the input is not JSON at %.20q: %v", e.rest, e.cause)
}

// lineCounter wraps a reader to count its lines. It also enforces the size limit of a document.
type lineCounter struct {
	in   io.Reader
	err  error
	room int   // the bytes that the current document may still have
	line int64 // of the next byte to be read
}

func (c *lineCounter) Read(b []byte) (n int, _ error) {
	if c.room <= 0 {
		c.err = fmt.Errorf("the JSON document has more than %d bytes, the limit for one record; if it wraps an array of records, extract that array first", MaxBytes)
		return 0, c.err
	}
	n, c.err = c.in.Read(b[:min(len(b), c.room, 2<<10)]) // small reads keep lineAt quick
	c.room -= n
	c.line += countLines(b[:n])
	return n, c.err
}

// lineAt returns the line on which the last bytes that were read start.
func (c *lineCounter) lineAt(last []byte) int64 { return c.line - countLines(last) }

func countLines(text []byte) int64 { return int64(bytes.Count(text, []byte("\n"))) }
