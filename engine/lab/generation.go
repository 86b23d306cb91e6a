package lab

import (
	"fmt"
	"html"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/group"
)

// Generation is a consumer group's assignment between two rebalances.
type Generation struct {
	Number int32
	What   string // the event that triggered the rebalance
	Owners map[string][]group.Partition
}

// ShowGenerations shows the owner of each partition in each generation.
func ShowGenerations(history []Generation) {
	show(protocol.MIMEImageSVG, GenerationsSVG(history), generationsText(history))
}

func generationsText(history []Generation) string {
	var b strings.Builder
	for _, g := range history {
		fmt.Fprintf(&b, "generation %d: %s\n", g.Number, g.What)
		for _, m := range slices.Sorted(maps.Keys(g.Owners)) {
			fmt.Fprintf(&b, "  %-8s %s\n", m, strings.Trim(fmt.Sprint(g.Owners[m]), "[]"))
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

// GenerationsSVG draws a consumer group's partition assignments, with a row per generation and a column per member.
func GenerationsSVG(history []Generation) string {
	var members []string
	maxOwned := 1
	left := genLeft
	for _, g := range history {
		left = max(left, utf8.RuneCountInString(g.What)*13/2+16)
		for m, list := range g.Owners {
			if !slices.Contains(members, m) {
				members = append(members, m)
			}
			maxOwned = max(maxOwned, len(list))
		}
	}
	slices.Sort(members)
	column := maxOwned*(genSquare+3) + 14
	width, height := max(left+column*len(members)+6, 240), genTop+genRow*len(history)+8
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`,
		width, height, width, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, width, height)
	for col, m := range members {
		fmt.Fprintf(&b, `<text x="%d" y="22" fill="#111" font-weight="bold">%s</text>`, left+col*column+4, html.EscapeString(m))
	}
	for row, g := range history {
		y := genTop + row*genRow
		fmt.Fprintf(&b, `<text x="10" y="%d" fill="#111">generation %d</text><text x="10" y="%d" fill="#666" font-size="12">%s</text>`,
			y+14, g.Number, y+30, html.EscapeString(g.What))
		for col, m := range members {
			x := left + col*column
			list, member := g.Owners[m]
			if member {
				fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="%d" rx="4" fill="#f6f6f6" stroke="#ccc"/>`, x, y, column-8, genRow-8)
			}
			for i, p := range list {
				px := x + 4 + i*(genSquare+3)
				fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="%d" rx="3" fill="%s" stroke="#456"/><text x="%d" y="%d" text-anchor="middle" fill="#111">%d</text>`,
					px, y+5, genSquare, genSquare, fieldColors[p.ID%len(fieldColors)], px+genSquare/2, y+23, p.ID)
			}
		}
	}
	b.WriteString(`</svg>`)
	return b.String()
}
