// Package fileimport turns CSV, JSON and JSON Lines files into records, for package workbench and logbook produce. It
// holds one record in memory at a time.
package fileimport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"logbook/engine/record"
)

// MaxBytes is the maximum number of input bytes for one record.
const MaxBytes = 32 << 20

// The input formats.
const (
	CSV       = "csv"       // each row becomes a JSON object
	Documents = "documents" // one record per JSON document, or per element of a top-level array
	JSONLines = "jsonl"     // one record per JSON document; arrays are not split
	File      = "file"      // the whole input becomes one record, byte for byte
)

// Formats lists the input formats.
var Formats = []string{CSV, Documents, JSONLines, File}

// Options configure how a file is parsed. The fields without a comment are documented in workbench.LoadOptions.
type Options struct {
	Format     string // if empty, input that starts with { or [ is read as JSON documents, and anything else as CSV
	Key        string
	Time       string
	TimeFormat string
	Location   *time.Location
	Delimiter  string
	HeaderLine int
	Columns    []string
	Numbers    string

	// Names maps each field of Options to the name used for it in error messages, such as "Key" to "--key-field". The
	// default name has the form "LoadOptions.Key".
	Names map[string]string
	// Note is called with warnings about input that was skipped or may be misread. It may be nil.
	Note func(string)
}

func (o *Options) name(field string) string {
	if name, ok := o.Names[field]; ok {
		return name
	}
	return "LoadOptions." + field
}

func (o *Options) notef(format string, args ...any) {
	if o.Note != nil {
		o.Note(fmt.Sprintf(format, args...))
	}
}

// Validate rejects invalid options, and options that the format would ignore.
func (o *Options) Validate() error {
	switch {
	case o.Format != "" && !slices.Contains(Formats, o.Format):
		return fmt.Errorf("%s is %q; use one of %s", o.name("Format"), o.Format, strings.Join(Formats, ", "))
	case o.Format == File && o.Key+o.Time != "":
		return fmt.Errorf("a file that is stored as one record has no fields to take a key or timestamp from; omit %s and %s", o.name("Key"), o.name("Time"))
	case o.Format != "" && o.Format != CSV && (o.Delimiter+o.Numbers != "" || o.HeaderLine != 0 || len(o.Columns) > 0):
		return fmt.Errorf("the options %s, %s, %s and %s apply only to CSV", o.name("Delimiter"), o.name("HeaderLine"), o.name("Columns"), o.name("Numbers"))
	case o.Time == "" && (o.TimeFormat != "" || o.Location != nil):
		return fmt.Errorf("the options %s and %s require %s", o.name("TimeFormat"), o.name("Location"), o.name("Time"))
	case utf8.RuneCountInString(o.Delimiter) > 1 || strings.ContainsAny(o.Delimiter, "\"\r\n\x00\ufffd"):
		return fmt.Errorf("%s is %q; it must be one character, and not a quote or a line break", o.name("Delimiter"), o.Delimiter)
	case o.HeaderLine < 0:
		return fmt.Errorf("%s is %d; lines count from 1", o.name("HeaderLine"), o.HeaderLine)
	case !slices.Contains([]string{"", "point", "comma", "text"}, o.Numbers):
		return fmt.Errorf(`%s is %q; use "point" (1.5), "comma" (1,5) or "text" (keep numbers as strings)`, o.name("Numbers"), o.Numbers)
	}
	return nil
}

// Row is a record and its position in the input.
type Row struct {
	Record record.Record
	Line   int64 // 1-based line on which the record starts
	Size   int   // input bytes consumed
}

// Reader reads the records of one input.
type Reader struct {
	opt   Options
	next  func() (Row, error) // format-specific parser; it returns rows without a key or timestamp
	times timeParser
}

// NewReader returns a Reader, after detecting the input's encoding and format.
func NewReader(in io.Reader, opt Options) (*Reader, error) {
	if err := opt.Validate(); err != nil {
		return nil, err
	}
	r := &Reader{opt: opt}
	r.times.opt = &r.opt
	if opt.Format == File {
		r.next = readWhole(in)
		return r, nil
	}
	text, err := decodeText(in)
	if err != nil {
		return nil, err
	}
	if opt.Format == "" {
		r.opt.Format = detectFormat(text)
	}
	if r.opt.Format != CSV {
		r.next = newJSONReader(text, &r.opt).next
		return r, r.opt.Validate()
	}
	rows, err := newCSVReader(text, &r.opt)
	if err != nil {
		return nil, err
	}
	r.next = rows.next
	return r, nil
}

func detectFormat(in *bufio.Reader) string {
	head, _ := in.Peek(1024)
	if s := strings.TrimSpace(string(head)); strings.HasPrefix(s, "{") || strings.HasPrefix(s, "[") {
		return Documents
	}
	return CSV
}

func readWhole(in io.Reader) func() (Row, error) {
	done := false
	return func() (Row, error) {
		if done {
			return Row{}, io.EOF
		}
		done = true
		data, err := io.ReadAll(io.LimitReader(in, MaxBytes+1))
		if len(data) > MaxBytes {
			err = fmt.Errorf("the file has more than %d bytes, the limit for one record", MaxBytes)
		}
		return Row{Record: record.Record{Value: data}, Line: 1, Size: len(data)}, err
	}
}

// Next returns the next record, which the caller may keep, or io.EOF at the end of the input. After any other error,
// the caller must stop reading. Parse errors include the line number.
func (r *Reader) Next() (Row, error) {
	row, err := r.next()
	if err != nil {
		return Row{}, err
	}
	if err := r.setKeyAndTime(&row.Record); err != nil {
		return Row{}, fmt.Errorf("line %d: %w", row.Line, err)
	}
	return row, nil
}

func (r *Reader) setKeyAndTime(rec *record.Record) (err error) {
	if r.opt.Key != "" {
		if rec.Key, err = fieldText(rec.Value, r.opt.Key); err != nil {
			return err
		}
	}
	if r.opt.Time == "" {
		return nil
	}
	text, err := fieldText(rec.Value, r.opt.Time)
	if err != nil {
		return err
	}
	if rec.Timestamp, err = r.times.parse(strings.TrimSpace(string(text))); err != nil {
		return fmt.Errorf("parsing field %q: %w", r.opt.Time, err)
	}
	return nil
}

var errNotUTF8 = errors.New("the text is not UTF-8; save the file as UTF-8, or convert it with iconv")
