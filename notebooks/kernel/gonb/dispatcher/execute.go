package dispatcher

import (
	"fmt"

	"github.com/janpfeifer/gonb/internal/goexec"
	"github.com/janpfeifer/gonb/internal/kernel"
)

// handleExecuteRequest runs a cell. Nothing is built ahead meanwhile.
func handleExecuteRequest(request kernel.Message, s *goexec.State) error {
	fields, _ := request.ComposedMsg().Content.(map[string]any)
	text, _ := fields["code"].(string)

	goexec.Session.Pause()
	defer goexec.Session.Resume(goexec.CellID(request), text)

	deleted, _ := request.ComposedMsg().Metadata["deletedCells"].([]any)
	for _, id := range deleted {
		goexec.Session.Delete(fmt.Sprint(id))
	}
	return stockHandleExecuteRequest(request, s)
}
