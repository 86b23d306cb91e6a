package lab

import (
	"github.com/janpfeifer/gonb/gonbui"
	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/internal/screenful"
)

// show displays rich output in a notebook, with a plain-text fallback. Outside a notebook it prints the plain text.
func show(mime protocol.MIMEType, rich, plain string) {
	if !gonbui.IsNotebook {
		_ = screenful.Print(plain + "\n")
		return
	}
	gonbui.SendData(&protocol.DisplayData{Data: map[protocol.MIMEType]any{mime: rich, protocol.MIMETextPlain: plain}})
	gonbui.Sync() // flush now, because the notebook cell's process may be about to exit
}

// ShowHTML displays html in a notebook and prints text elsewhere.
func ShowHTML(html, text string) { show(protocol.MIMETextHTML, html, text) }

// ShowSVG displays svg in a notebook and prints text elsewhere.
func ShowSVG(svg, text string) { show(protocol.MIMEImageSVG, svg, text) }
