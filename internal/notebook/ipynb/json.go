package ipynb

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Text is a string that a notebook stores whole, or as a list of lines.
type Text string

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(data []byte) error {
	if !bytes.HasPrefix(data, []byte("[")) {
		return json.Unmarshal(data, (*string)(t))
	}

	var lines []string
	err := json.Unmarshal(data, &lines)
	*t = Text(strings.Join(lines, ""))
	return err
}

// MarshalJSON implements json.Marshaler.
func (t Text) MarshalJSON() ([]byte, error) {
	return encode(slices.AppendSeq([]string{}, strings.Lines(string(t))), "")
}

// fields are the members of a JSON object.
type fields map[string]json.RawMessage

// take decodes a field, if there is one, and removes it. Numbers keep their digits.
func (f fields) take(name string, into any) error {
	value, ok := f[name]
	if !ok {
		return nil
	}
	delete(f, name)

	var err error
	if _, hasNumbers := into.(*map[string]any); hasNumbers {
		d := json.NewDecoder(bytes.NewReader(value))
		d.UseNumber()
		err = d.Decode(into)
	} else {
		err = json.Unmarshal(value, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// with adds the fields to known, and returns that.
func (f fields) with(known map[string]any) map[string]any {
	for name, value := range f {
		known[name] = value
	}
	return known
}

func orEmpty(metadata map[string]any) map[string]any {
	if metadata == nil {
		return map[string]any{}
	}
	return metadata
}

// encode sorts the keys of maps and does not escape HTML, like Jupyter.
func encode(v any, indent string) ([]byte, error) {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	e.SetIndent("", indent)
	err := e.Encode(v)
	return out.Bytes(), err
}
