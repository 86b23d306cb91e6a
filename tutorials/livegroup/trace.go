package livegroup

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strings"

	"logbook/engine/lab"
)

// step is a stage of a rebalance. Within one, the members run concurrently.
type step int

const (
	arriving  step = iota // a new member's JoinGroup request
	rejoining             // the other members' heartbeats and JoinGroup requests
	admitting             // the JoinGroup responses
	syncing
)

// message is a request to the coordinator, or a response.
type message struct {
	generation   int32
	step         step
	member, text string
	isResponse   bool
}

// ShowRebalance draws the messages that the last call of Join caused. Messages that were concurrent are ordered by
// member, so that every run draws the same picture.
func (g *Group) ShowRebalance() {
	var trace []message
	g.update(func() { trace = slices.Clone(g.trace) })
	slices.SortStableFunc(trace, func(a, b message) int {
		return cmp.Or(cmp.Compare(a.generation, b.generation), cmp.Compare(a.step, b.step), cmp.Compare(a.member, b.member))
	})
	lab.ShowSVG(traceSVG(trace), traceText(trace))
}

func traceText(trace []message) string {
	var lines []string
	for _, m := range trace {
		arrow := "->"
		if m.isResponse {
			arrow = "<-"
		}
		lines = append(lines, fmt.Sprintf("%s %s coordinator: %s", m.member, arrow, m.text))
	}
	return strings.Join(lines, "\n")
}

// traceSVG draws a sequence diagram, with the coordinator between the first member and the others.
func traceSVG(trace []message) string {
	const margin, gap, top, row = 50, 190, 34, 30
	var names []string
	for _, m := range trace {
		names = append(names, m.member)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	lanes := slices.Insert(names, min(1, len(names)), "coordinator")
	width, height := 2*margin+gap*(len(lanes)-1), top+row*len(trace)+42

	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13">`,
		width, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, width, height)
	text := func(x, y int, style, s string) {
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="middle" %s>%s</text>`, x, y, style, html.EscapeString(s))
	}
	for i, name := range lanes {
		text(margin+gap*i, 22, `fill="#111" font-weight="bold"`, name)
		fmt.Fprintf(&b, `<path d="M%d %dV%d" stroke="#bbb" stroke-width="2"/>`, margin+gap*i, top-4, height-32)
	}
	for i, m := range trace {
		from, to, y := margin+gap*slices.Index(lanes, m.member), margin+gap, top+row*(i+1)-6
		text(from+gap/2*cmp.Compare(to, from), y-6, `fill="#111"`, m.text)
		dashes := "none"
		if m.isResponse {
			from, to, dashes = to, from, "5 3"
		}
		direction := cmp.Compare(to, from)
		fmt.Fprintf(&b, `<path d="M%d %dH%d" stroke="#245a9c" stroke-width="1.5" stroke-dasharray="%s"/>`, from, y, to-8*direction, dashes)
		fmt.Fprintf(&b, `<path d="M%d %dl%d -4v8z" fill="#245a9c"/>`, to, y, -9*direction)
	}
	text(width/2, height-12, `fill="#555"`, "solid: request; dashed: response")
	b.WriteString(`</svg>`)
	return b.String()
}
