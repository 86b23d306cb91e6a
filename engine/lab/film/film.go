// Package film (teaching API) shows cluster animations in notebooks: the interactive playground, and replays of
// simulator runs. It is separate from package lab so that notebook cells without animations compile faster.
package film

import (
	"fmt"
	"html"
	"strings"

	"logbook/engine/lab"
	"logbook/engine/sim"
)

// height is the initial height of the player's iframe, in pixels.
const height = 560

// grow is JavaScript that enlarges the iframe whenever its content no longer fits.
const grow = `const f=this,d=f.contentDocument.documentElement;` +
	`new ResizeObserver(()=>{if(d.offsetHeight>f.clientHeight)f.style.height=d.offsetHeight+4+"px"}).observe(d)`

// Show runs a fault schedule in the simulator and shows the run as an animation. Outside a notebook it prints the
// event log and the final state of each replica.
func Show(s sim.Schedule) {
	f, _, err := sim.Record(s)
	if err != nil {
		panic(err)
	}
	// Hide heartbeats to keep the animation readable. The exception is the controller type named "first-alive": it picks
	// partition leaders directly from heartbeats, so viewers need to see them.
	if s.Config.Controller != "first-alive" {
		kept := f.Messages[:0]
		for _, m := range f.Messages {
			if m.Kind != "heartbeat" {
				kept = append(kept, m)
			}
		}
		f.Messages = kept
	}
	showPage(f.Title, f.Page(), filmText(f))
}

func showPage(title, page, text string) {
	page = strings.NewReplacer("&", "&amp;", "'", "&#39;").Replace(page)
	lab.ShowHTML(fmt.Sprintf(`<iframe title="%s" srcdoc='%s' onload='%s' `+
		`style="width:100%%;height:%dpx;border:1px solid #8884;border-radius:8px" loading="lazy"></iframe>`+
		`<details><summary>The run as text. If no player shows above, run this cell or trust the notebook.</summary><pre>%s</pre></details>`,
		html.EscapeString(title), page, grow, height, html.EscapeString(text)), text)
}
