package workbench

import (
	"fmt"
	"slices"
	"strings"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/internal/label"
)

const barColor = "#3b7dd8"

// barChart is the data of a bar chart. It must have at least one bar.
type barChart struct {
	title, subtitle string
	axis            string // axis title
	labels          []string
	values          []int64
}

// render draws the chart as SVG. The background is white, so that the chart is also legible in dark themes. The text
// argument is a plain-text fallback for use outside notebooks.
func (c barChart) render(text string) view {
	const height, left, right, top, bottom, charWidth = 300, 80, 680, 66, 252, 7
	width := max(720, label.Width(c.title, 16)+32, label.Width(c.subtitle, 12)+32)
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img"`, width, height)
	fmt.Fprintf(&b, ` font-family="sans-serif" font-size="12" fill="#333"><title>%s</title>`, escapeHTML(c.title))
	fmt.Fprintf(&b, `<rect width="100%%" height="100%%" fill="#fff"/><text x="16" y="22" font-size="14" font-weight="bold">%s</text>`, escapeHTML(c.title))
	write := func(x, y float64, anchor, s string) {
		fmt.Fprintf(&b, `<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`, x, y, anchor, escapeHTML(s))
	}
	write(16, 40, "start", c.subtitle)
	write((left+right)/2, height-10, "middle", c.axis)
	peak := max(1, slices.Max(c.values))
	step := chooseTickStep(peak)
	ceiling := (peak + step - 1) / step * step
	y := func(n int64) float64 { return bottom - (bottom-top)*float64(n)/float64(ceiling) }
	for n := int64(0); n <= ceiling; n += step {
		fmt.Fprintf(&b, `<path d="M%d %.1fH%d" stroke="#ddd"/>`, left, y(n), right)
		write(left-6, y(n)+4, "end", formatNumber(n))
	}
	slot := float64(right-left) / float64(len(c.values))
	labelEvery := int(float64(charWidth*(len(c.labels[len(c.labels)-1])+3))/slot) + 1
	for i, n := range c.values {
		x, w := left+slot*(float64(i)+0.5), min(0.8*slot, 80)
		if n > 0 {
			h := max(1, bottom-y(n))
			fmt.Fprintf(&b, `<rect x="%.2f" y="%.1f" width="%.2f" height="%.1f" fill="%s"/>`, x-w/2, bottom-h, w, h, barColor)
		}
		if slot > float64(charWidth*(len(formatNumber(peak))+1)) {
			write(x, y(n)-4, "middle", formatNumber(n))
		}
		if i%labelEvery == 0 {
			fmt.Fprintf(&b, `<path d="M%.1f %dv4" stroke="#333"/>`, x, bottom)
			write(x, bottom+18, "middle", c.labels[i])
		}
	}
	return view{mime: protocol.MIMEImageSVG, rich: b.String() + "</svg>", text: c.title + "\n" + c.subtitle + "\n" + text}
}

// chooseTickStep returns the distance between axis ticks: 1, 2 or 5 times a power of ten, large enough for five ticks
// to cover the tallest bar.
func chooseTickStep(peak int64) int64 {
	for power := int64(1); ; power *= 10 {
		for _, factor := range []int64{1, 2, 5} {
			if 5*factor*power >= peak {
				return factor * power
			}
		}
	}
}
