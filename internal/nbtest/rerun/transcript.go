package main

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"logbook/internal/nbtest"
	"logbook/internal/nbtest/runner"
)

// A message is what a kernel publishes about a cell, in Jupyter's protocol.
type message struct {
	Type      string
	Name      string
	Text      string
	Data      map[string]json.RawMessage
	Metadata  map[string]json.RawMessage
	Transient struct {
		DisplayID string `json:"display_id"`
	}
	Ename, Evalue string
	Traceback     []string
}

// A transcript turns messages into the outputs that Jupyter would save. GoNB sends no other kinds
// of output than these.
type transcript struct {
	cells map[int][]*message
}

func (t *transcript) add(number int, messages []message) {
	if t.cells == nil {
		t.cells = map[int][]*message{}
	}

	for i := 0; i < len(messages); i++ {
		m := messages[i]
		switch m.Type {
		case "stream":
			var text strings.Builder
			for ; i < len(messages) && messages[i].Type == "stream" && messages[i].Name == m.Name; i++ {
				text.WriteString(messages[i].Text)
			}
			i--
			m.Text = text.String()
			t.cells[number] = append(t.cells[number], &m)
		case "display_data", "error":
			t.cells[number] = append(t.cells[number], &m)
		case "update_display_data":
			t.update(m)
		}
	}
}

func (t *transcript) update(m message) {
	for _, outputs := range t.cells {
		for _, o := range outputs {
			if o.Type == "display_data" && o.Transient == m.Transient && m.Transient.DisplayID != "" {
				o.Data = m.Data
				o.Metadata = m.Metadata
			}
		}
	}
}

// result returns a cell with its new outputs, and those outputs in nbformat 4.
func (t *transcript) result(run nbtest.CellRun) (runner.NotebookFileCell, json.RawMessage, error) {
	outputs := []map[string]any{}
	for _, m := range t.cells[run.Number] {
		outputs = append(outputs, m.output())
	}
	data, err := marshal(outputs)
	if err != nil {
		return run.Saved, nil, err
	}

	again := run.Saved
	again.Count = &run.Number
	again.Outputs = nil
	return again, data, json.Unmarshal(data, &again.Outputs)
}

func (m *message) output() map[string]any {
	switch m.Type {
	case "stream":
		return map[string]any{"output_type": m.Type, "name": m.Name, "text": lines(m.Text)}
	case "error":
		traceback := append([]string{}, m.Traceback...)
		return map[string]any{"output_type": m.Type, "ename": m.Ename, "evalue": m.Evalue, "traceback": traceback}
	}

	data := map[string]any{}
	for kind, value := range m.Data {
		var text string
		data[kind] = value
		isText := strings.HasPrefix(kind, "text/") || kind == "image/svg+xml" || kind == "application/javascript"
		if isText && json.Unmarshal(value, &text) == nil {
			data[kind] = lines(text)
		}
	}
	var metadata any = m.Metadata
	if m.Metadata == nil {
		metadata = struct{}{}
	}
	return map[string]any{"output_type": m.Type, "data": data, "metadata": metadata}
}

func lines(text string) []string { return slices.AppendSeq([]string{}, strings.Lines(text)) }

// text returns what a cell printed, and its error.
func (t *transcript) text(number int) string {
	var b strings.Builder
	for _, m := range t.cells[number] {
		b.WriteString(m.Text + m.Evalue)
	}
	return b.String()
}

// marshal encodes a value as Jupyter does.
func marshal(value any) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	err := e.Encode(value)
	return b.Bytes(), err
}
