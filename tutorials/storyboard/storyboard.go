// Package storyboard draws the small replica of lessons 09 to 11 as a sequence of captioned snapshots.
package storyboard

import (
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"slices"
	"strings"

	"logbook/engine/lab"
)

// A Story is a sequence of snapshots. The zero value is empty and ready to use.
type Story struct{ panels []panel }

type panel struct {
	caption  string
	notes    []string
	replicas []replica
}

// replica lists the fields that are drawn. The epochs are nil in lessons that have not introduced them yet.
type replica struct {
	ID, HW int
	Down   bool
	ISR    []int
	Epoch  *int
	Log    []struct {
		Value string
		Epoch *int
	}
}

// Add takes a snapshot of replicas. Each lesson declares its own replica type, so Add accepts any struct and reads the
// exported fields ID, Log, HW, ISR, Epoch and Down by name. A replica with an ISR is drawn as a leader. Further lines
// of the caption are drawn as notes below its first.
func (s *Story) Add(caption string, replicas ...any) {
	lines := strings.Split(caption, "\n")
	p := panel{caption: fmt.Sprintf("%d. %s", len(s.panels)+1, lines[0]), notes: lines[1:]}
	lab.Check(json.Unmarshal(lab.Must(json.Marshal(replicas)), &p.replicas))
	s.panels = append(s.panels, p)
}

// Show draws the story in a notebook, and prints it as text elsewhere.
func (s *Story) Show() { lab.ShowSVG(s.svg(), s.text()) }

func (r replica) role() string {
	role := "follower"
	switch {
	case r.Down:
		return "down"
	case r.ISR != nil:
		role = fmt.Sprint("leader, ISR ", r.ISR)
	}
	if r.Epoch != nil {
		role += fmt.Sprint(", epoch ", *r.Epoch)
	}
	return role
}

func (s *Story) text() string {
	var lines []string
	for _, p := range s.panels {
		lines = append(lines, p.caption)
		for _, note := range p.notes {
			lines = append(lines, "   "+note)
		}
		width := 0
		for _, r := range p.replicas {
			width = max(width, len(r.role()))
		}
		for _, r := range p.replicas {
			var line strings.Builder
			fmt.Fprintf(&line, "   broker %d  %-*s  HW %d", r.ID, width, r.role(), r.HW)
			for offset, record := range r.Log {
				fmt.Fprintf(&line, "  %d:%s", offset, record.Value)
				if record.Epoch != nil {
					fmt.Fprintf(&line, "(e%d)", *record.Epoch)
				}
			}
			lines = append(lines, line.String())
		}
	}
	return strings.Join(lines, "\n")
}

// The layout, in pixels. Three records fit in minWidth, which is legible on a phone.
const (
	minWidth   = 480
	logLeft    = 204
	boxWidth   = 90
	rowHeight  = 38
	lineHeight = 20
)

const (
	textFormat = `<text x="%d" y="%d" fill="%s">%s</text>`
	noteFormat = `<text x="26" y="%d" fill="#1546a0" xml:space="preserve">%s</text>`
	markFormat = `<path d="M%d %dv%d" stroke="#0a7a3d" stroke-width="3"/>`
	boxFormat  = `<rect x="%d" y="%d" width="%d" height="%d" rx="3" fill="%s" stroke="#456"/>`
)

var epochColors = []string{"#cfe2ff", "#d8f5dc", "#ffe3b3", "#ead9ff", "#ffd6de", "#e2e2e2"}

func (s *Story) svg() string {
	var b strings.Builder
	width, y := minWidth, 0
	legend := map[int]string{}
	for _, p := range s.panels {
		fmt.Fprintf(&b, `<rect y="%d" width="100%%" height="%d" fill="#eef1f5"/>`, y, 26+lineHeight*len(p.notes))
		fmt.Fprintf(&b, textFormat, 10, y+18, "#111", html.EscapeString(p.caption))
		for _, note := range p.notes {
			y += lineHeight
			fmt.Fprintf(&b, noteFormat, y+18, html.EscapeString(note))
		}
		y += 34
		for _, r := range p.replicas {
			r.draw(&b, y, legend)
			width = max(width, logLeft+boxWidth*len(r.Log)+6)
			y += rowHeight
		}
	}
	fmt.Fprintf(&b, markFormat+textFormat, 12, y+6, 16, 20, y+19, "#0a7a3d", "high watermark")
	for i, epoch := range slices.Sorted(maps.Keys(legend)) {
		if i > 0 && i%2 == 0 {
			y += lineHeight
		}
		x := 140 + 150*(i%2)
		fmt.Fprintf(&b, boxFormat+textFormat, x, y+8, 12, 12, legend[epoch], x+18, y+19, "#555", fmt.Sprint("written in epoch ", epoch))
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13">`+
		`<rect width="%[1]d" height="%[2]d" fill="#fff"/>%[3]s</svg>`, width, y+30, b.String())
}

// draw writes the replica's row at height y, and adds the colors of its epochs to legend.
func (r replica) draw(b *strings.Builder, y int, legend map[int]string) {
	roleColor, opacity := "#555", 1.0
	if r.Down {
		roleColor, opacity = "#b3261e", 0.55
	}
	fmt.Fprintf(b, textFormat+textFormat, 10, y+11, "#111", fmt.Sprint("broker ", r.ID), 10, y+26, roleColor, r.role())
	fmt.Fprintf(b, `<g opacity="%g" text-anchor="middle" font-size="12">`, opacity)
	for offset, record := range r.Log {
		color, x := epochColors[0], logLeft+offset*boxWidth
		if record.Epoch != nil {
			color = epochColors[max(*record.Epoch, 0)%len(epochColors)]
			legend[*record.Epoch] = color
		}
		fmt.Fprintf(b, boxFormat, x+4, y, boxWidth-8, 28, color)
		fmt.Fprintf(b, textFormat, x+boxWidth/2, y+18, "#111", html.EscapeString(fmt.Sprintf("%d: %s", offset, record.Value)))
	}
	fmt.Fprintf(b, markFormat+"</g>", logLeft+r.HW*boxWidth, y-2, 32)
}
