package main

import (
	"encoding/json"
	"strings"

	"logbook/internal/notebook/ipynb"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/notebook/nbtest/expect"
)

// A message is what a kernel publishes about a cell, in Jupyter's protocol.
type message struct {
	Type      string
	Name      string
	Text      string
	Data      map[string]json.RawMessage
	Metadata  map[string]any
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

// result returns a cell with its new outputs, and those outputs as a notebook stores them.
func (t *transcript) result(run nbtest.CellRun) (expect.Cell, []ipynb.Output, error) {
	var outputs []ipynb.Output
	for _, m := range t.cells[run.Number] {
		outputs = append(outputs, m.output())
	}
	data, err := json.Marshal(outputs)
	if err != nil {
		return run.Saved, nil, err
	}

	again := run.Saved
	again.Count = &run.Number
	again.Outputs = nil
	return again, outputs, json.Unmarshal(data, &again.Outputs)
}

func (m *message) output() ipynb.Output {
	o := ipynb.Output{
		Type: m.Type, Name: m.Name, Text: ipynb.Text(m.Text), Metadata: m.Metadata,
		ErrorName: m.Ename, ErrorText: m.Evalue, Traceback: m.Traceback,
	}
	o.SetData(m.Data)
	return o
}

// text returns what a cell printed, and its error.
func (t *transcript) text(number int) string {
	var b strings.Builder
	for _, m := range t.cells[number] {
		b.WriteString(m.Text + m.Evalue)
	}
	return b.String()
}
