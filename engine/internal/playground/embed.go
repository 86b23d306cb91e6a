package playground

import (
	_ "embed"
	"fmt"
	"html"
	"strings"

	"logbook/engine/internal/animation"
)

//go:embed loader.js
var loaderScript string

// epochColors gives each leader epoch a color. Keep it in sync with the colors in view.js and package lab.
var epochColors = []string{"#cfe3ff", "#d6f5d6", "#ffe9b8", "#f3d3f5", "#d2f2f0", "#ffd9cc", "#e3dcff", "#eef0c0"}

// Embed returns HTML that shows the named scenario in a Jupyter notebook. If the notebook allows JavaScript, the HTML
// loads the interactive playground. Otherwise it shows the logs in a table; JupyterLab would strip an SVG
// picture from an untrusted notebook.
func Embed(name string) (string, error) {
	s, err := Start(name, false)
	if err == nil && s.guide == nil {
		err = s.Play(firstWrite.script)
	}
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, `<div><iframe title="Logbook playground" name="logbook:%s" style="display:none" onload="%s"></iframe>`,
		name, html.EscapeString(loaderScript+"loadPlayground(this)"))
	b.WriteString(`<div><p><b><i>This is a static picture. To open the live playground in a notebook, ` +
		`click in the cell and press Shift+Enter.</i></b></p>`)
	fmt.Fprintf(&b, `<p><b>%s.</b> %s</p><table>`, html.EscapeString(s.Scenario.Title), html.EscapeString(s.Scenario.Summary))
	if app := s.lastFrame().App; app != nil {
		writePartitionRows(&b, app.Partitions)
	} else {
		writeReplicaRows(&b, s.brokers[:s.Scenario.replicas])
	}
	fmt.Fprintf(&b, `</table><p>%s</p></div></div>`, html.EscapeString(strings.Join(s.Violations(), " ")))
	return b.String(), nil
}

func writeReplicaRows(b *strings.Builder, brokers []animation.Broker) {
	for i, broker := range brokers {
		fmt.Fprintf(b, `<tr><th style="text-align:left">broker %d, %s</th>`, i+1, broker.Down+broker.Role)
		for _, r := range broker.Log {
			fmt.Fprintf(b, `<td style="background-color:%s;color:#111;padding:8px"><b>%s</b> (epoch %d)</td>`,
				epochColors[int(r.Epoch)%len(epochColors)], r.Value, r.Epoch)
		}
		for _, r := range broker.Removed {
			fmt.Fprintf(b, `<td style="color:#d33;padding:8px"><del>%s</del> %s</td>`, r.Value, r.Cause)
		}
		b.WriteString("</tr>")
	}
}

func writePartitionRows(b *strings.Builder, partitions []animation.Partition) {
	for i, p := range partitions {
		fmt.Fprintf(b, `<tr><th style="text-align:left">partition %d, committed offset %d, lag %d</th>`, i, p.Committed, p.Lag)
		for _, r := range p.Log {
			fmt.Fprintf(b, `<td style="background-color:%s;color:#111;padding:8px"><b>%s</b> %s</td>`, epochColors[0], r.Value, r.Problem)
		}
		b.WriteString("</tr>")
	}
}
