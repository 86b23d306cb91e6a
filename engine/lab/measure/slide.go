package measure

import (
	"fmt"
	"html"
	"time"

	"github.com/janpfeifer/gonb/gonbui"
	"github.com/janpfeifer/gonb/gonbui/widgets"

	"logbook/engine/lab"
)

// Slide displays a slider in a notebook, with the text that renderFn returns for its current value. It returns once
// the slider has been idle for 15 seconds. In tests and headless runs it only prints the text for the initial value.
func Slide(label string, low, high, initial int, renderFn func(value int) string) {
	if !lab.Watched() {
		fmt.Println(renderFn(initial))
		return
	}
	id := "slide_" + gonbui.UniqueId()
	gonbui.DisplayHTML(fmt.Sprintf(`<div>%s: from %d to %d</div><div id="%s"></div>`, html.EscapeString(label), low, high, id))
	gonbui.UpdateHTML(id, preformat(renderFn(initial)))
	moves := make(chan int, 100)
	// Listen for slider changes on another goroutine, because Listen blocks until the browser connects.
	go func() {
		updates := widgets.Slider(low, high, initial).Done().Listen()
		for v := range updates.C {
			moves <- v
		}
	}()
	for {
		select {
		case v := <-moves:
			for len(moves) > 0 { // discard queued slider positions and keep only the latest
				v = <-moves
			}
			gonbui.UpdateHTML(id, preformat(renderFn(v)))
		case <-time.After(sliderIdleTimeout):
			fmt.Println("the slider timed out: run the cell again to use it")
			gonbui.Sync()
			return
		}
	}
}

const sliderIdleTimeout = 15 * time.Second

func preformat(text string) string { return "<pre>" + html.EscapeString(text) + "</pre>" }
