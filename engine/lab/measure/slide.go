package measure

import (
	"fmt"
	"html"
	"time"

	"github.com/janpfeifer/gonb/gonbui"
	"github.com/janpfeifer/gonb/gonbui/protocol"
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
	heading := fmt.Sprintf("%s: from %d to %d", label, low, high)
	lab.ShowHTML("<div>"+html.EscapeString(heading)+"</div>", heading)
	updateText(id, renderFn(initial))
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
			updateText(id, renderFn(v))
		case <-time.After(sliderIdleTimeout):
			fmt.Println("the slider timed out: run the cell again to use it")
			gonbui.Sync()
			return
		}
	}
}

const sliderIdleTimeout = 15 * time.Second

// updateText displays text in place of the output with the given ID.
func updateText(id, text string) {
	gonbui.SendData(&protocol.DisplayData{DisplayID: id, Data: map[protocol.MIMEType]any{
		protocol.MIMETextHTML:  "<pre>" + html.EscapeString(text) + "</pre>",
		protocol.MIMETextPlain: text,
	}})
}
