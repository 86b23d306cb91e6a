package dispatcher

import (
	"github.com/janpfeifer/gonb/internal/goexec"
	"github.com/janpfeifer/gonb/internal/kernel"
)

// handleExecuteRequest runs a cell. Nothing is built ahead meanwhile.
func handleExecuteRequest(request kernel.Message, s *goexec.State) error {
	fields, _ := request.ComposedMsg().Content.(map[string]any)
	text, _ := fields["code"].(string)

	goexec.Session.Pause()
	defer goexec.Session.Resume(goexec.CellID(request), text)
	return stockHandleExecuteRequest(request, s)
}
