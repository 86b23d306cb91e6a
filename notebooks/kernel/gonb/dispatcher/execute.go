package dispatcher

import (
	"strings"

	"github.com/janpfeifer/gonb/internal/goexec"
	"github.com/janpfeifer/gonb/internal/kernel"
	"github.com/janpfeifer/gonb/internal/specialcmd"

	"logbook/internal/notebook/cells/session"
)

// handleExecuteRequest runs a cell, or takes the notebook's cells from extension.js. Nothing is built
// ahead while a cell runs.
func handleExecuteRequest(request kernel.Message, s *goexec.State) error {
	metadata := request.ComposedMsg().Metadata
	if list, ok := metadata["logbookCells"].([]any); ok {
		goexec.Session.SetNotebook(notebookCells(list))
		return stockHandleExecuteRequest(request, s) // it has no code
	}

	fields, _ := request.ComposedMsg().Content.(map[string]any)
	cell := goCell(metadata["cellId"], fields["code"]) // JupyterLab and VS Code send an ID

	goexec.Session.Pause()
	defer goexec.Session.Resume(cell)

	if text := goexec.Session.Begin(cell, request.Kernel().ExecCounter+1); text != cell.Text {
		fields["code"] = text
		request = replacingCell{request, text}
	}
	return stockHandleExecuteRequest(request, s)
}

func notebookCells(list []any) (cells []session.Cell) {
	for _, item := range list {
		fields, _ := item.(map[string]any)
		cells = append(cells, goCell(fields["id"], fields["text"]))
	}
	return cells
}

// goCell returns a cell from the values of a message. One such as %%bash has no text.
func goCell(id, code any) (c session.Cell) {
	c.ID, _ = id.(string)
	c.Text, _ = code.(string)
	if first, _, _ := strings.Cut(c.Text, "\n"); !specialcmd.IsGoCell(first) {
		c.Text = ""
	}
	return c
}

// replacingCell is a request whose reply makes the client show another text in the cell.
type replacingCell struct {
	kernel.Message
	text string
}

func (r replacingCell) Reply(kind string, content any) error {
	if fields, ok := content.(map[string]any); ok {
		fields["payload"] = []any{map[string]any{"source": "set_next_input", "text": r.text, "replace": true}}
	}
	return r.Message.Reply(kind, content)
}
