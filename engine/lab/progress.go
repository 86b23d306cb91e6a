package lab

import (
	"fmt"

	"github.com/janpfeifer/gonb/gonbui"
)

// Progress returns a function to call after each of n steps. In an interactive notebook it updates a progress line,
// which disappears after the last step. Elsewhere it does nothing.
func Progress(what string, n int) func() {
	if !Watched() {
		return func() {}
	}
	id, done := "progress_"+gonbui.UniqueId(), 0
	gonbui.DisplayHTML(fmt.Sprintf(`<div id="%s"></div>`, id))
	return func() {
		text := ""
		done++
		if done < n {
			text = fmt.Sprintf("%d of %d %s", done, n, what)
		}
		gonbui.UpdateHTML(id, text)
	}
}
