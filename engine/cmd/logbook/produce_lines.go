package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/internal/clients/recordjson"
	"logbook/engine/record"
)

// lineSource reads one record per line.
type lineSource struct {
	p       *produceCmd
	in      *bufio.Reader
	warn    func(string)
	n       int64
	rest    [][]byte // lines read but not yet returned, if the input ends its lines with a bare CR
	warned  struct{ cr, blank, zero, quotes, split bool }
	sawText bool
	text    *fileimport.TextChecker // nil with --raw
}

func (l *lineSource) next() input {
	for {
		text, err := l.read()
		if err != nil && (len(text) == 0 || err != io.EOF) {
			if err != io.EOF {
				err = fmt.Errorf("line %d: %w", l.n+1, err)
			}
			return input{err: err}
		}
		l.n++
		size := len(text)
		line, skip, err := l.cleanLine(text)
		if skip {
			continue
		}
		i := input{line: l.n, size: size}
		if err == nil {
			i.record, err = l.p.parseLine(line)
		}
		if err != nil {
			i.err = fmt.Errorf("line %d: %w", l.n, err)
		}
		return i
	}
}

// read returns the next line, including its terminator.
func (l *lineSource) read() ([]byte, error) {
	if len(l.rest) > 0 {
		line := l.rest[0]
		l.rest = l.rest[1:]
		return line, nil
	}
	text, err := readLine(l.in)
	at := bytes.IndexByte(text, '\r')
	if l.p.raw || l.n > 0 || err != io.EOF || at < 0 || at == len(text)-1 {
		return text, err
	}
	l.warn("the input's lines end in CR alone; splitting there (--raw sends it as one record)")
	l.rest = bytes.SplitAfter(bytes.TrimSuffix(text, []byte("\r")), []byte("\r"))
	for i, line := range l.rest {
		l.rest[i] = append(bytes.TrimSuffix(line, []byte("\r")), '\n')
	}
	return l.read()
}

// cleanLine strips the line ending, and refuses a line that is not text.
func (l *lineSource) cleanLine(text []byte) (line []byte, skip bool, err error) {
	line = bytes.TrimSuffix(text, []byte("\n"))
	if l.p.raw {
		return line, false, nil
	}

	line, ended := bytes.CutSuffix(line, []byte("\r"))
	if err := l.checkText(line); err != nil {
		return nil, false, fmt.Errorf("%w; --raw keeps binary lines whole", err)
	}
	if l.n == 1 {
		if err := l.checkForRecord(line); err != nil {
			return nil, false, err
		}
	}

	if ended && !l.warned.cr {
		l.warned.cr = true
		l.warn(fmt.Sprintf("line %d ends in CR LF; the CR is removed from every line (--raw keeps it)", l.n))
	}
	l.warnOfWrongSplit(line)
	l.sawText = l.sawText || len(line) > 0

	blank := len(line) == 0 || l.p.separator != "" && len(bytes.TrimSpace(line)) == 0 && !bytes.Contains(line, []byte(l.p.separator))
	if blank && !l.warned.blank {
		l.warned.blank = true
		sent := "sent as empty values"
		if l.p.null {
			sent = "sent as null"
		}
		if l.p.separator != "" {
			sent = "skipped"
		}
		l.warn(fmt.Sprintf("line %d is blank; blank lines are %s", l.n, sent))
	}
	return line, blank && l.p.separator != "", nil
}

// checkText returns an error if the line has another encoding. The separator may be any bytes.
func (l *lineSource) checkText(line []byte) error {
	if sep := l.p.separator; strings.Contains(sep, "\x00") || !utf8.ValidString(sep) {
		line = bytes.ReplaceAll(line, []byte(sep), []byte(" "))
	}
	return l.text.Check(line)
}

// checkForRecord objects to a first line that is meant for --format json.
func (l *lineSource) checkForRecord(line []byte) error {
	var r struct{ Topic, Partition, Offset, Value json.RawMessage }
	if !bytes.HasPrefix(line, []byte("{")) || json.Unmarshal(line, &r) != nil || r.Value == nil {
		return nil
	}

	consumed := r.Topic != nil && r.Partition != nil && r.Offset != nil
	jsonFlag := l.p.o != nil && l.p.o.json
	switch {
	case consumed && jsonFlag:
		return errors.New(`the input holds JSON records from "logbook consume"; read it with --format json (--json only sets the output format)`)
	case consumed:
		l.warn("line 1 is output of consume --json and is sent as plain text; parse it with --format json")
	case jsonFlag:
		if _, err := recordjson.Parse(line); err == nil {
			l.warn("line 1 looks like a record but is sent as plain text; parse it with --format json (--json only affects the output)")
		}
	}
	return nil
}

// warnOfWrongSplit warns about content that suggests another --format or separator.
func (l *lineSource) warnOfWrongSplit(line []byte) {
	sep := l.p.separator
	if !l.warned.zero && l.p.encoding == "text" && !strings.Contains(sep, "\x00") && bytes.IndexByte(line, 0) >= 0 {
		l.warned.zero = true
		l.warn(fmt.Sprintf("line %d contains NUL bytes, which do not separate records", l.n))
	}

	key, _, ok := bytes.Cut(line, []byte(sep))
	if ok && !l.warned.quotes && bytes.HasPrefix(key, []byte(`"`)) && bytes.Count(key, []byte(`"`))%2 == 1 {
		l.warned.quotes = true
		l.warn(fmt.Sprintf("line %d is split inside quotes, at the first %q; use --format csv to read quoted fields", l.n, sep))
	}

	if !l.warned.split && len(line) > 0 {
		if warning := describeSplit(line, sep, !l.sawText); warning != "" {
			l.warned.split = true
			l.warn(fmt.Sprintf("line %d %s", l.n, warning))
		}
	}
}

// readLine reads a line of up to maxLine bytes, including its terminator.
func readLine(r *bufio.Reader) (line []byte, err error) {
	for {
		part, err := r.ReadSlice('\n')
		line = append(line, part...)
		if len(line) > maxLine {
			return nil, fmt.Errorf("the line exceeds the limit of %d bytes", maxLine)
		}
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
}

// parseLine splits a line into key and value and decodes both.
func (p *produceCmd) parseLine(line []byte) (record.Record, error) {
	r := record.Record{Key: p.key, Value: line}
	var err error
	if p.separator != "" {
		key, value, ok := bytes.Cut(line, []byte(p.separator))
		if !ok {
			return r, fmt.Errorf("missing separator %q between key and value", p.separator)
		}
		if r.Key, err = p.encoding.decode(key); err != nil {
			return r, fmt.Errorf("the key is not %s-encoded: %w", p.encoding, err)
		}
		r.Value = value
	}
	if r.Value, err = p.encoding.decode(r.Value); err != nil {
		return r, fmt.Errorf("the value is not %s-encoded: %w", p.encoding, err)
	}
	return r, nil
}

var openQuotedField = regexp.MustCompile(`(^|[,;\t|]) ?"([^"]|"")*$`)

// describeSplit returns a warning if splitting the input into one record per line looks like a mistake, for example
// because this line starts a multi-line JSON document. Otherwise it returns "".
func describeSplit(line []byte, separator string, first bool) string {
	text := bytes.TrimSpace(line)
	key, value, _ := bytes.Cut(text, []byte(separator))
	opensBlock := bytes.HasSuffix(text, []byte("{")) || bytes.HasSuffix(text, []byte("["))
	switch {
	case (first || opensBlock) && (isPartialJSON(text) || isPartialJSON(value)):
		return "starts a JSON document of several lines, and each line becomes a record; use --format documents to keep it whole"
	case first && bytes.HasPrefix(text, []byte("[{")) && json.Valid(text):
		return "is a JSON array, and becomes one record; use --format documents for a record per element"
	case (first || !bytes.HasSuffix(key, []byte("}"))) && isPartialJSON(key):
		return fmt.Sprintf("is split inside JSON, at the first %q; choose another separator, or use --format documents with --key-field", separator)
	case first && bytes.HasPrefix(text, []byte("sep=")):
		return "declares a CSV delimiter, and becomes a record; use --format csv"
	case first && (bytes.HasPrefix(text, []byte("<?xml")) || bytes.HasPrefix(text, []byte("<!")) || string(text) == "---"):
		return "starts a document, and each of its lines becomes a record; use --format file to keep it whole"
	case bytes.Count(text, []byte(`"`))%2 == 1 && openQuotedField.Match(text) && !json.Valid(value):
		return "ends inside quotes, and the next line becomes a separate record; use --format csv to keep rows whole"
	}
	return ""
}

// isPartialJSON reports whether text is the unfinished start of a JSON object or array.
func isPartialJSON(text []byte) bool {
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return false
	}
	return errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}
