package ipynb

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
)

// A Cell is a cell of a notebook. If it is not changed, it is written as it was read.
type Cell struct {
	Type        string // code, markdown or raw
	ID          string
	Source      Text
	Metadata    map[string]any
	Attachments map[string]json.RawMessage

	// Only a code cell has these.
	ExecutionCount *int
	Outputs        []Output

	unknown  fields
	original json.RawMessage
}

// Text returns the cell's source, with Unix line endings and no byte order mark.
func (c Cell) Text() string {
	return strings.ReplaceAll(strings.TrimPrefix(string(c.Source), "\uFEFF"), "\r\n", "\n")
}

// HasCode reports whether "Run all" gives the cell a number.
func (c Cell) HasCode() bool { return c.Type == "code" && strings.TrimSpace(c.Text()) != "" }

// Tags returns the tags in the cell's metadata.
func (c Cell) Tags() (tags []string) {
	list, _ := c.Metadata["tags"].([]any)
	for _, item := range list {
		if tag, ok := item.(string); ok {
			tags = append(tags, tag)
		}
	}
	return tags
}

// HasTag reports whether the cell has a tag, in any case and with any spaces around it.
func (c Cell) HasTag(tag string) bool {
	return slices.ContainsFunc(c.Tags(), func(own string) bool {
		return strings.EqualFold(strings.TrimSpace(own), tag)
	})
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *Cell) UnmarshalJSON(data []byte) error {
	*c = Cell{original: slices.Clone(data)}
	if err := json.Unmarshal(data, &c.unknown); err != nil {
		return err
	}

	f := c.unknown
	return errors.Join(
		f.take("cell_type", &c.Type), f.take("id", &c.ID), f.take("source", &c.Source),
		f.take("metadata", &c.Metadata), f.take("attachments", &c.Attachments),
		f.take("execution_count", &c.ExecutionCount), f.take("outputs", &c.Outputs))
}

// MarshalJSON implements json.Marshaler. It writes the fields that nbformat requires of the type.
func (c Cell) MarshalJSON() ([]byte, error) {
	var before Cell
	if before.UnmarshalJSON(c.original) == nil && reflect.DeepEqual(before, c) {
		return c.original, nil
	}

	known := map[string]any{"cell_type": c.Type, "metadata": orEmpty(c.Metadata), "source": c.Source}
	var old struct{ Source json.RawMessage }
	if before.Source == c.Source && json.Unmarshal(c.original, &old) == nil && old.Source != nil {
		known["source"] = old.Source // whole or in lines, as it was
	}
	if c.ID != "" {
		known["id"] = c.ID
	}
	if len(c.Attachments) > 0 {
		known["attachments"] = c.Attachments
	}
	if c.Type == "code" {
		known["execution_count"] = c.ExecutionCount
		known["outputs"] = append([]Output{}, c.Outputs...)
	}
	return encode(c.unknown.with(known), "")
}
