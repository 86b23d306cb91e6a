// Package spacetime draws sequence (Lamport) diagrams, with a vertical line for each process and an
// arrow for each message.
package spacetime

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strings"
	"unicode/utf8"

	"logbook/engine/internal/label"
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

// markTexts holds what follows the label of an event in the text of a diagram.
var markTexts = map[Mark]string{Good: " ✓", Bad: " ✗", Stop: " (down)", Start: " (up)"}

// Text returns the diagram as text, with a line for each message and each other event. A message
// is listed where it arrives. If other events happen while it travels, its line says when it left.
//
//	broker 1  stores offset 3
//	broker 1 → broker 2: offset 3
//	broker 1 → broker 3: offset 3 (sent 2 events earlier)
//	broker 1  acknowledges offset 3 ✓
func (d *Diagram) Text() string {
	var lines []string
	for i, e := range d.Events {
		hasArrow := false
		for _, m := range d.Messages {
			hasArrow = hasArrow || m.From == i || m.To == i
			if m.To == i || m.From == i && m.To < 0 {
				lines = append(lines, d.describeMessage(m))
			}
		}
		if e.Text != "" || e.Mark != Plain || !hasArrow {
			text := cmp.Or(label.Visible(e.Text), "•") + markTexts[e.Mark]
			lines = append(lines, d.Processes[e.Process]+"  "+text)
		}
	}

	for p, name := range d.Processes {
		if !slices.ContainsFunc(d.Events, func(e Event) bool { return e.Process == p }) {
			lines = append(lines, name+"  has no events")
		}
	}
	return strings.Join(lines, "\n")
}

func (d *Diagram) describeMessage(m Message) string {
	to, fate := m.Toward, ", which never arrives"
	if m.To >= 0 {
		to, fate = d.Events[m.To].Process, ""
		if events := m.To - m.From; events != 1 {
			fate = fmt.Sprintf(" (sent %d events earlier)", events)
		}
	}

	line := d.Processes[d.Events[m.From].Process] + " → " + d.Processes[to]
	if m.Text != "" {
		line += ": " + label.Visible(m.Text)
	}
	return line + fate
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
	width := d.width()
	rows := d.layOutRows()
	height := rows[len(d.Events)] + 20
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="sans-serif" font-size="%d">`,
		width, height, width, height, d.fontSize())
	fmt.Fprintf(&b, `<defs><marker id="st-arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto">`+
		`<path d="M0,0 L8,4 L0,8 z" fill="#57a"/></marker></defs>`)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, width, height)
	for p, name := range d.Processes {
		x, _ := d.placeName(p)
		fmt.Fprintf(&b, `<text x="%d" y="22" text-anchor="middle" font-weight="bold" fill="#111">%s</text>`, x, html.EscapeString(name))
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

// width returns the width that the lanes and all labels need.
func (d *Diagram) width() int {
	width := laneLeft + d.laneSpacing()*len(d.Processes)
	for p := range d.Processes {
		_, right := d.placeName(p)
		width = max(width, right)
	}
	for _, m := range d.Messages {
		_, right := d.placeMessage(m)
		width = max(width, right)
	}
	for _, e := range d.Events {
		width = max(width, d.laneX(e.Process)+label.Width(label.Visible(e.Text), d.fontSize())+12)
	}
	return width
}

// placeName returns the x coordinates of the center and the right end of a process's name.
func (d *Diagram) placeName(process int) (center, right int) {
	return placeLabel(d.laneX(process), d.Processes[process], d.fontSize()+2) // it is bold
}

// placeMessage is like placeName for a message's label.
func (d *Diagram) placeMessage(m Message) (center, right int) {
	x1, x2 := d.arrowEnds(m)
	x := x1 + min(abs(x2-x1), d.laneSpacing())/2*sign(x2-x1)
	return placeLabel(x, m.Text, d.fontSize()-1)
}

// placeLabel centers text at x, or further right if it would cross the picture's left edge.
func placeLabel(x int, text string, fontSize int) (center, right int) {
	half := label.Width(label.Visible(text), fontSize)/2 + 2
	center = max(x, half)
	return center, center + half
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

// arrowEnds returns the x coordinates of an arrow's tail and tip.
func (d *Diagram) arrowEnds(m Message) (x1, x2 int) {
	x1 = d.laneX(d.Events[m.From].Process)
	x2 = x1 + (d.laneX(m.Toward)-x1)*2/3
	if m.To >= 0 {
		x2 = d.laneX(d.Events[m.To].Process)
	}

	if x2 > x1 {
		return x1 + 5, x2 - 5
	}
	return x1 - 5, x2 + 5
}

func (d *Diagram) drawArrow(b *strings.Builder, rows []int, m Message) {
	x1, x2 := d.arrowEnds(m)
	y1 := rows[m.From]
	y2, end := y1+rowStep, `stroke-dasharray="4 3"`
	if m.To >= 0 {
		y2, end = rows[m.To], `marker-end="url(#st-arrow)"`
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
		mx, _ := d.placeMessage(m)
		my := y1 + (y2-y1)*max(run-half, 0)/across - 5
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
		x, y, anchor, fill, size, html.EscapeString(label.Visible(text)))
}
