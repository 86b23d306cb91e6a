package ipynb

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// An Output is one output of a code cell.
type Output struct {
	Type string // stream, error, display_data or execute_result

	Name string // of a stream: stdout or stderr
	Text Text

	Data     map[string]Text // by media type; for a type such as application/json, the text is JSON
	Metadata map[string]any

	ErrorName, ErrorText string
	Traceback            []string

	unknown fields
	invalid json.RawMessage // the whole of an output that does not follow nbformat
}

// UnmarshalJSON implements json.Unmarshaler. An invalid output has no Type, and is written back as
// it was, so that it does not make the notebook's code unreadable.
func (o *Output) UnmarshalJSON(data []byte) error {
	if err := o.decode(data); err != nil {
		*o = Output{invalid: slices.Clone(data)}
	}
	return nil
}

func (o *Output) decode(data []byte) error {
	*o = Output{}
	if err := json.Unmarshal(data, &o.unknown); err != nil {
		return err
	}

	f := o.unknown
	var bundle fields
	err := errors.Join(
		f.take("output_type", &o.Type), f.take("name", &o.Name), f.take("text", &o.Text),
		f.take("data", &bundle), f.take("metadata", &o.Metadata),
		f.take("ename", &o.ErrorName), f.take("evalue", &o.ErrorText), f.take("traceback", &o.Traceback))
	if bundle != nil {
		o.SetData(bundle)
	}
	return err
}

// SetData sets Data from the JSON value of each media type.
func (o *Output) SetData(bundle map[string]json.RawMessage) {
	o.Data = map[string]Text{}
	for mediaType, value := range bundle {
		var text Text
		if isJSON(mediaType) || json.Unmarshal(value, &text) != nil {
			text = Text(value)
		}
		o.Data[mediaType] = text
	}
}

// MarshalJSON implements json.Marshaler. It writes the fields that nbformat requires of the type.
func (o Output) MarshalJSON() ([]byte, error) {
	if o.invalid != nil {
		return o.invalid, nil
	}

	known := map[string]any{"output_type": o.Type}
	switch o.Type {
	case "stream":
		known["name"] = o.Name
		known["text"] = o.Text
	case "error":
		known["ename"] = o.ErrorName
		known["evalue"] = o.ErrorText
		known["traceback"] = append([]string{}, o.Traceback...)
	default:
		known["data"] = o.bundle()
		known["metadata"] = orEmpty(o.Metadata)
	}

	const count = "execution_count"
	if o.Type == "execute_result" && o.unknown[count] == nil {
		known[count] = nil
	}
	return encode(o.unknown.with(known), "")
}

// bundle returns Data as Jupyter stores it, which splits only text into lines.
func (o Output) bundle() map[string]any {
	bundle := map[string]any{}
	for mediaType, text := range o.Data {
		switch {
		case isJSON(mediaType):
			bundle[mediaType] = json.RawMessage(text)
		case strings.HasPrefix(mediaType, "text/"),
			mediaType == "image/svg+xml", mediaType == "application/javascript":
			bundle[mediaType] = text
		default:
			bundle[mediaType] = string(text)
		}
	}
	return bundle
}

func isJSON(mediaType string) bool {
	return mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
}
