package jpyexec

import (
	"github.com/janpfeifer/gonb/internal/kernel"

	"logbook/internal/notebook/cells/terminal"
)

// connectInput decides what the process reads. It returns a keyboard for a cell's program, if the
// client can show an input box. A process that nobody can type for reads the end of its input, as
// it does in a notebook's test.
func (e *Executor) connectInput() *terminal.Keyboard {
	request := e.Msg
	fields, _ := request.ComposedMsg().Content.(map[string]any)
	hasBoxes := fields["allow_stdin"] == true

	switch {
	case e.stdinContent != nil:
		e.handleStaticInput()
		return nil
	case hasBoxes && e.millisecondsToInput > 0:
		e.handleJupyterInput()
		return nil
	case !hasBoxes || !e.useNamedPipes:
		e.cmdStdin.Close()
		e.Msg = withKeyboard{request, nil}
		return nil
	}

	keyboard := &terminal.Keyboard{Input: e.cmdStdin}
	keyboard.ShowBox = func(prompt string, isPassword bool, answer func(string)) {
		err := request.PromptInput(prompt, isPassword, func(_, reply *kernel.MessageImpl) error {
			fields, _ := reply.Composed.Content.(map[string]any)
			text, _ := fields["value"].(string)
			answer(text)
			return nil
		})
		if err != nil {
			e.reportCellError(err)
		}
	}
	e.Msg = withKeyboard{request, keyboard}
	return keyboard
}

// withKeyboard sends the requests of gonbui.RequestInput to a keyboard, so that a read gets one box.
type withKeyboard struct {
	kernel.Message
	keyboard *terminal.Keyboard // nil if there can be no box
}

func (m withKeyboard) PromptInput(prompt string, isPassword bool, _ kernel.OnInputFn) error {
	if m.keyboard != nil {
		m.keyboard.Ask(prompt, isPassword)
	}
	return nil
}
