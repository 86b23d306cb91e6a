package playground

import (
	_ "embed"
	"fmt"
	"html"
	"strings"

	"logbook/engine/internal/teaching/animation"
)

//go:embed loader.js
var loaderScript string

// epochColors gives each leader epoch a color. Keep it in sync with the colors in view.js and package lab.
var epochColors = []string{"#cfe3ff", "#d6f5d6", "#ffe9b8", "#f3d3f5", "#d2f2f0", "#ffd9cc", "#e3dcff", "#eef0c0"}

// Embed returns HTML that shows the named scenario in a Jupyter notebook. If the notebook allows JavaScript, the HTML
// loads the interactive playground. Otherwise it shows the logs in a table; JupyterLab would strip an SVG
// picture from an untrusted notebook. The text holds the same data as that table.
func Embed(name string) (markup, text string, err error) {
	s, err := Start(name, false)
	if err == nil && s.guide == nil {
		err = s.Play(firstWrite.script)
	}
	if err != nil {
		return "", "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, `<div><iframe title="Logbook playground" name="logbook:%s" style="display:none" onload="%s"></iframe>`,
		name, html.EscapeString(loaderScript+"loadPlayground(this)"))
	b.WriteString(`<div><p><b><i>This is a static picture. To open the live playground in a notebook, ` +
		`click in the cell and press Shift+Enter.</i></b></p>`)
	fmt.Fprintf(&b, `<p><b>%s.</b> %s</p><table>`, html.EscapeString(s.Scenario.Title), html.EscapeString(s.Scenario.Summary))

	rows := replicaRows(s.brokers[:s.Scenario.replicas])
	if app := s.lastFrame().App; app != nil {
		rows = partitionRows(app.Partitions)
	}
	lines := []string{"Playground: " + name}
	for _, row := range rows {
		b.WriteString(row.html())
		lines = append(lines, row.text())
	}

	fmt.Fprintf(&b, `</table><p>%s</p></div></div>`, html.EscapeString(strings.Join(s.Violations(), " ")))
	return b.String(), strings.Join(append(lines, s.Violations()...), "\n"), nil
}

// staticRow is a log in the table that stands in for the playground.
type staticRow struct {
	heading string
	records []staticRecord
}

type staticRecord struct {
	value, note string
	color       string // empty for a record that was removed
}

func (row staticRow) html() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<tr><th style="text-align:left">%s</th>`, row.heading)
	for _, r := range row.records {
		if r.color == "" {
			fmt.Fprintf(&b, `<td style="color:#d33;padding:8px"><del>%s</del> %s</td>`, r.value, r.note)
			continue
		}
		fmt.Fprintf(&b, `<td style="background-color:%s;color:#111;padding:8px"><b>%s</b> %s</td>`,
			r.color, r.value, r.note)
	}
	return b.String() + "</tr>"
}

func (row staticRow) text() string {
	var text strings.Builder
	text.WriteString(row.heading + ":")
	for _, r := range row.records {
		text.WriteString("  " + strings.TrimSpace(r.value+" "+r.note))
	}
	return text.String()
}

func replicaRows(brokers []animation.Broker) (rows []staticRow) {
	for i, broker := range brokers {
		row := staticRow{heading: fmt.Sprintf("broker %d, %s", i+1, broker.Down+broker.Role)}
		for _, r := range broker.Log {
			color := epochColors[int(r.Epoch)%len(epochColors)]
			row.records = append(row.records, staticRecord{r.Value, fmt.Sprintf("(epoch %d)", r.Epoch), color})
		}
		for _, r := range broker.Removed {
			row.records = append(row.records, staticRecord{value: r.Value, note: r.Cause})
		}
		rows = append(rows, row)
	}
	return rows
}

func partitionRows(partitions []animation.Partition) (rows []staticRow) {
	for i, p := range partitions {
		row := staticRow{heading: fmt.Sprintf("partition %d, committed offset %d, lag %d", i, p.Committed, p.Lag)}
		for _, r := range p.Log {
			row.records = append(row.records, staticRecord{r.Value, r.Problem, epochColors[0]})
		}
		rows = append(rows, row)
	}
	return rows
}
