package lab

import (
	"fmt"
	"html"
	"maps"
	"slices"
	"strings"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/group"
	"logbook/engine/internal/label"
)

// Generation is a consumer group's assignment between two rebalances.
type Generation struct {
	Number int32
	What   string // the event that triggered the rebalance
	Owners map[string][]group.Partition
}

// ShowGenerations shows the owner of each partition in each generation.
func ShowGenerations(history []Generation) {
	show(protocol.MIMEImageSVG, generationsSVG(history), generationsText(history))
}

func generationsText(history []Generation) string {
	var b strings.Builder
	for _, g := range history {
		fmt.Fprintf(&b, "generation %d: %s\n", g.Number, label.Visible(g.What))
		for _, m := range slices.Sorted(maps.Keys(g.Owners)) {
			fmt.Fprintf(&b, "  %-8s %s\n", label.Visible(m), strings.Trim(fmt.Sprint(g.Owners[m]), "[]"))
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

const (
	genLeft   = 108 // minimum width in pixels of the left column, which labels each generation
	genTop    = 34
	genRow    = 44
	genSquare = 26
)

// partitionNamer returns a function that names a partition: by its number, or also by its topic if
// history has several.
func partitionNamer(history []Generation) func(group.Partition) string {
	topics := map[string]bool{}
	for _, g := range history {
		for _, list := range g.Owners {
			for _, p := range list {
				topics[p.Topic] = true
			}
		}
	}

	if len(topics) > 1 {
		return group.Partition.String
	}
	return func(p group.Partition) string { return fmt.Sprint(p.ID) }
}

// generationsSVG draws a consumer group's partition assignments, with a row per generation and a column per member.
func generationsSVG(history []Generation) string {
	var members []string
	maxOwned := 1
	left, square, column := genLeft, genSquare, 0
	name := partitionNamer(history)
	for _, g := range history {
		left = max(left, label.Width(label.Visible(g.What), 12)+16)
		for m, list := range g.Owners {
			if !slices.Contains(members, m) {
				members = append(members, m)
			}
			maxOwned = max(maxOwned, len(list))
			column = max(column, label.Width(label.Visible(m), 15)+12) // in bold
			for _, p := range list {
				square = max(square, label.Width(name(p), 13)+8)
			}
		}
	}
	slices.Sort(members)
	column = max(column, maxOwned*(square+3)+14)
	width, height := max(left+column*len(members)+6, 240), genTop+genRow*len(history)+8
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`,
		width, height, width, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, width, height)
	for col, m := range members {
		fmt.Fprintf(&b, `<text x="%d" y="22" fill="#111" font-weight="bold">%s</text>`, left+col*column+4, html.EscapeString(label.Visible(m)))
	}
	for row, g := range history {
		y := genTop + row*genRow
		fmt.Fprintf(&b, `<text x="10" y="%d" fill="#111">generation %d</text><text x="10" y="%d" fill="#666" font-size="12">%s</text>`,
			y+14, g.Number, y+30, html.EscapeString(label.Visible(g.What)))
		for col, m := range members {
			x := left + col*column
			list, member := g.Owners[m]
			if member {
				fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="%d" rx="4" fill="#f6f6f6" stroke="#ccc"/>`, x, y, column-8, genRow-8)
			}
			for i, p := range list {
				px := x + 4 + i*(square+3)
				fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="%d" rx="3" fill="%s" stroke="#456"/><text x="%d" y="%d" text-anchor="middle" fill="#111">%s</text>`,
					px, y+5, square, genSquare, fieldColors[p.ID%len(fieldColors)], px+square/2, y+23,
					html.EscapeString(name(p)))
			}
		}
	}
	b.WriteString(`</svg>`)
	return b.String()
}
