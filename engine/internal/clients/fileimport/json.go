package fileimport

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"
)

// jsonReader reads each JSON document as one record value, with insignificant white space removed.
type jsonReader struct {
	scanner *JSONScanner
	opt     *Options
	text    *TextChecker
	count   int64
	last    []byte
}

func newJSONReader(in io.Reader, opt *Options) *jsonReader {
	r := &jsonReader{scanner: NewJSONScanner(in), opt: opt, text: NewTextChecker(opt)}
	r.scanner.keepArrays = opt.Format == JSONLines
	return r
}

func (r *jsonReader) next() (Row, error) {
	row, err := r.scanner.Next()
	if err == io.EOF && r.count == 1 && r.scanner.arrays == 0 {
		r.noteWrappedArray()
	}
	if err != nil {
		return row, r.explain(err)
	}
	value := row.Record.Value
	if err := r.text.checkLines(value, row.Line); err != nil {
		return row, err
	}
	if r.scanner.arrays > 1 && value[0] != '{' {
		return row, fmt.Errorf("line %d: found a second top-level array; to store each array as one record, use %s", row.Line, r.opt.spell("Format", JSONLines))
	}
	_ = (*jsontext.Value)(&row.Record.Value).Compact() // the scanner has checked the syntax
	r.count++
	r.last = row.Record.Value
	return row, nil
}

// explain adds to a syntax error the options with which the input loads.
func (r *jsonReader) explain(err error) error {
	mistake, ok := errors.AsType[*syntaxError](err)
	if !ok {
		return err
	}

	text := mistake.before
	if strings.HasPrefix(mistake.rest, "\x00") {
		text = append(bytes.Clone(text), 0)
	}
	if wrongCharset := r.text.checkLines(text, mistake.start); wrongCharset != nil {
		return wrongCharset
	}
	return fmt.Errorf("%w; correct the JSON or, %s", err, r.opt.linesAdvice())
}

// noteWrappedArray warns if the whole input became one record that contains an array of objects. The user probably
// wanted a record per element.
func (r *jsonReader) noteWrappedArray() {
	if bytes.HasPrefix(r.last, []byte("[{")) {
		r.opt.notef("the input is one array and becomes one record; for a record per element, set %s to documents", r.opt.name("Format"))
	}
	if advice := unwrapAdvice(r.last); advice != "" {
		r.opt.notef("the input is one document and becomes one record; %s", advice)
	}
}

// unwrapAdvice says how to get a record per element if the object contains an array of objects, and otherwise returns "".
func unwrapAdvice(object []byte) string {
	for name, value := range objectFields(object) {
		if bytes.HasPrefix(value, []byte("[{")) {
			return fmt.Sprintf("for a record per element of %q, extract that array first, for example with jq", name)
		}
	}
	return ""
}
