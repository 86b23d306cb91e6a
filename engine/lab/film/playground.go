package film

import (
	"logbook/engine/internal/teaching/playground"
	"logbook/engine/lab"
)

// Playground shows the interactive cluster playground in a notebook cell. scenario is a name from docs/playground.md,
// such as "sandbox" or "kip-101"; an unknown name panics.
//
// The notebook stores only a static picture and a script that loads the page that "make playground" builds.
func Playground(scenario string) {
	markup, text, err := playground.Embed(scenario)
	lab.Check(err)
	lab.ShowHTML(markup, text)
}
