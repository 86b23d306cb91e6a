// Package spacetime (implementation detail) draws sequence (Lamport) diagrams, with a vertical line for each process and an
// arrow for each message.
package spacetime

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"unicode/utf8"
)

// Mark is the style of an event.
type Mark string

const (
	Plain Mark = ""      // a dot with a label
	Good  Mark = "good"  // a success, such as an acknowledgment
	Bad   Mark = "bad"   // a failure or data loss
	Stop  Mark = "stop"  // the process stops, and its line becomes dashed
	Start Mark = "start" // the process starts
)

// Event is something that happens in one process. It is drawn as a dot on that process's vertical line.
type Event struct {
	Process int // index into Diagram.Processes
	Mark    Mark
	Text    string // the label drawn next to the event; may be empty
}

// Message is an arrow from one event to another.
type Message struct {
	From, To int // indexes of the send and receive events in Diagram.Events; To is -1 for a lost message
	Toward   int // for a lost message, the process that it was sent to
	Text     string
}

// Diagram is a sequence diagram. Its events are in chronological order.
type Diagram struct {
	Processes []string
	Events    []Event
	Messages  []Message
	// Narrow selects a layout for small screens: a larger font, and the smallest spacing that fits the labels.
	Narrow bool
}

// Add adds an event and returns its index.
func (d *Diagram) Add(process int, mark Mark, format string, args ...any) int {
	d.Events = append(d.Events, Event{process, mark, fmt.Sprintf(format, args...)})
	return len(d.Events) - 1
}

// Text returns the diagram as text, with a line for each labeled event or message:
//
//	broker 1  stores offset 3
//	broker 1 → broker 2: offset 3
func (d *Diagram) Text() string {
	var b strings.Builder
	for i, e := range d.Events {
		for _, m := range d.Messages {
			if m.To == i && m.Text != "" {
				fmt.Fprintf(&b, "%s → %s: %s\n", d.Processes[d.Events[m.From].Process], d.Processes[e.Process], m.Text)
			}
			if m.From == i && m.To < 0 {
				fmt.Fprintf(&b, "%s → %s: %s, which never arrives\n", d.Processes[e.Process], d.Processes[m.Toward], m.Text)
			}
		}
		if e.Text != "" {
			fmt.Fprintf(&b, "%s  %s\n", d.Processes[e.Process], e.Text)
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

const (
	laneWidth = 230
	narrowest = 130
	laneLeft  = 40
	top       = 46
	rowStep   = 26
	dotRadius = 4
)

var colors = map[Mark]string{Plain: "#334", Good: "#0a7a3d", Bad: "#c22", Stop: "#c22", Start: "#334"}

// SVG draws the diagram.
func (d *Diagram) SVG() string {
	width := laneLeft + d.laneSpacing()*len(d.Processes)
	rows := d.layOutRows()
	height := rows[len(d.Events)] + 20
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="sans-serif" font-size="%d">`,
		width, height, width, height, d.fontSize())
	fmt.Fprintf(&b, `<defs><marker id="st-arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto">`+
		`<path d="M0,0 L8,4 L0,8 z" fill="#57a"/></marker></defs>`)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, width, height)
	for p, name := range d.Processes {
		fmt.Fprintf(&b, `<text x="%d" y="22" text-anchor="middle" font-weight="bold" fill="#111">%s</text>`, d.laneX(p), html.EscapeString(name))
		d.drawLane(&b, rows, p, height-10)
	}
	for _, m := range d.Messages {
		d.drawArrow(&b, rows, m)
	}
	for i, e := range d.Events {
		d.drawEvent(&b, rows[i], e)
	}
	b.WriteString(`</svg>`)
	return b.String()
}

// laneSpacing returns the distance between two processes' lines.
func (d *Diagram) laneSpacing() int {
	if !d.Narrow {
		return laneWidth
	}
	longest := narrowest
	for _, e := range d.Events {
		longest = max(longest, labelWidth(e)+14)
	}
	for _, m := range d.Messages {
		longest = max(longest, utf8.RuneCountInString(m.Text)*6+20)
	}
	return min(longest, laneWidth)
}

// fontSize returns the size of event labels. Message labels are one pixel smaller.
func (d *Diagram) fontSize() int {
	if d.Narrow {
		return 13
	}
	return 12
}

func (d *Diagram) laneX(process int) int {
	if d.Narrow {
		return laneLeft + d.laneSpacing()*process
	}
	return laneLeft + laneWidth*process + 20
}

// labelWidth estimates the width of an event's label in pixels.
func labelWidth(e Event) int { return utf8.RuneCountInString(e.Text) * 13 / 2 }

// layOutRows returns the y coordinate of each event, followed by that of the next free row. If a message's arrow would
// cross another event or its label, the receiving event moves down by up to two rows to avoid that.
func (d *Diagram) layOutRows() []int {
	arrivals := map[int]Message{}
	for _, m := range d.Messages {
		arrivals[m.To] = m
	}
	rows := []int{top}
	for i := range d.Events {
		if m, ok := arrivals[i]; ok {
			for extra := 0; extra <= 2*rowStep; extra += rowStep / 2 {
				if !d.crossesEvent(rows, m, rows[i]+extra) {
					rows[i] += extra
					break
				}
			}
		}
		rows = append(rows, rows[i]+rowStep)
	}
	return rows
}

// crossesEvent reports whether m's arrow would touch the dot or label of another event if it ended at height endY.
func (d *Diagram) crossesEvent(rows []int, m Message, endY int) bool {
	const clearance = 9 // half the height of a label, plus a margin
	x1, x2 := d.laneX(d.Events[m.From].Process), d.laneX(d.Events[m.To].Process)
	arrowX := func(y int) int { return x1 + (x2-x1)*(y-rows[m.From])/(endY-rows[m.From]) }
	for i := m.From + 1; i < m.To; i++ {
		x := d.laneX(d.Events[i].Process)
		above, below := arrowX(rows[i]-clearance), arrowX(rows[i]+clearance)
		if max(above, below) >= x-dotRadius && min(above, below) <= x+dotRadius+labelWidth(d.Events[i]) {
			return true
		}
	}
	return false
}

// drawLane draws a process's line: solid while it runs, and dashed while it is down.
func (d *Diagram) drawLane(b *strings.Builder, rows []int, process, bottom int) {
	x, from, dashed := d.laneX(process), 32, false
	line := func(to int) {
		style := `stroke="#99a" stroke-width="2"`
		if dashed {
			style = `stroke="#dbb" stroke-width="2" stroke-dasharray="3 5"`
		}
		fmt.Fprintf(b, `<line x1="%d" y1="%d" x2="%d" y2="%d" %s/>`, x, from, x, to, style)
		from = to
	}
	first := slices.IndexFunc(d.Events, func(e Event) bool { return e.Process == process && (e.Mark == Stop || e.Mark == Start) })
	dashed = first >= 0 && d.Events[first].Mark == Start
	for i, e := range d.Events {
		if e.Process == process && (e.Mark == Stop || e.Mark == Start) {
			line(rows[i])
			dashed = e.Mark == Stop
		}
	}
	line(bottom)
}

func (d *Diagram) drawArrow(b *strings.Builder, rows []int, m Message) {
	x1, y1 := d.laneX(d.Events[m.From].Process), rows[m.From]
	x2, y2 := d.laneX(m.Toward), y1+rowStep
	end := `marker-end="url(#st-arrow)"`
	if m.To >= 0 {
		x2, y2 = d.laneX(d.Events[m.To].Process), rows[m.To]
	} else {
		x2, end = x1+(x2-x1)*2/3, `stroke-dasharray="4 3"`
	}
	if x2 > x1 {
		x1, x2 = x1+5, x2-5
	} else {
		x1, x2 = x1-5, x2+5
	}
	fmt.Fprintf(b, `<line x1="%d" y1="%d" x2="%d" y2="%d" stroke="#57a" stroke-width="1.3" %s/>`, x1, y1, x2, y2, end)
	if m.To < 0 {
		fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="middle" fill="#c22" font-size="15">✕</text>`, x2, y2+5)
	}
	if m.Text != "" {
		// Place the message's label near the sender, so that it does not overlap the labels of other processes. It goes
		// above the arrow, or below it if the sender's previous arrow is in the way.
		across := max(abs(x2-x1), 1)
		run, half := min(across, d.laneSpacing())/2, utf8.RuneCountInString(m.Text)*3
		mx, my := x1+run*sign(x2-x1), y1+(y2-y1)*max(run-half, 0)/across-5
		if d.followsAnother(m) {
			my = y1 + (y2-y1)*(run+half)/across + 14
		}
		drawLabel(b, mx, my, "middle", "#357", d.fontSize()-1, m.Text)
	}
}

// followsAnother reports whether m's sender sent another message immediately before m.
func (d *Diagram) followsAnother(m Message) bool {
	return slices.ContainsFunc(d.Messages, func(o Message) bool {
		return o.From == m.From-1 && d.Events[o.From].Process == d.Events[m.From].Process
	})
}

func abs(n int) int { return max(n, -n) }

func sign(n int) int {
	if n < 0 {
		return -1
	}
	return 1
}

func (d *Diagram) drawEvent(b *strings.Builder, y int, e Event) {
	x, fill := d.laneX(e.Process), colors[e.Mark]
	if e.Mark == Stop {
		fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="middle" fill="%s" font-size="18">✕</text>`, x, y+6, fill)
	} else {
		fmt.Fprintf(b, `<circle cx="%d" cy="%d" r="%d" fill="%s"/>`, x, y, dotRadius, fill)
	}
	if e.Text != "" {
		drawLabel(b, x+9, y+4, "start", fill, d.fontSize(), e.Text)
	}
}

// drawLabel draws text with a white outline, so that it is legible over lines.
func drawLabel(b *strings.Builder, x, y int, anchor, fill string, size int, text string) {
	fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="%s" fill="%s" font-size="%d" stroke="#fff" stroke-width="3" paint-order="stroke">%s</text>`,
		x, y, anchor, fill, size, html.EscapeString(text))
}
