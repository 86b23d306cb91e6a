package figure

import (
	"fmt"
	"math"
	"strings"

	"logbook/engine/internal/label"
)

const barColor = "#3b7dd8"

// Bars is a bar chart. It must have at least one bar. A value that cannot be drawn, such as NaN,
// gets its number and no bar.
type Bars struct {
	Title  string
	Labels []string
	Values []float64

	Subtitle, LabelAxis string // drawn by Vertical, whose title names the values
	ValueAxis           string // drawn by Horizontal
}

// Vertical draws the bars from left to right, as SVG. It suits a sequence, such as times, because
// it leaves out the labels and numbers for which there is no room.
func (c Bars) Vertical() string {
	const height, left, right, top, bottom, charWidth = 300, 80, 680, 66, 252, 7

	svg := c.newCanvas(720, height)
	svg.write(16, 40, "start", c.Subtitle)
	svg.write((left+right)/2, height-10, "middle", c.LabelAxis)

	scale := c.scale()
	y := func(v float64) float64 { return scale.place(v, bottom, top) }
	for _, tick := range scale.Ticks() {
		svg.line(left, y(tick.Value), right, y(tick.Value), "#ddd")
		svg.write(left-6, y(tick.Value)+4, "end", tick.Label)
	}

	slot := float64(right-left) / float64(len(c.Values))
	labelEvery := int(float64(charWidth*(len(c.Labels[len(c.Labels)-1])+3))/slot) + 1
	numbersFit := slot > float64(charWidth*(len(Number(scale.High))+1))
	for i, v := range c.Values {
		x, width := left+slot*(float64(i)+0.5), min(0.8*slot, 80)
		from, to := extent(v, y)
		svg.bar(x-width/2, from, width, to-from)

		if numbersFit {
			svg.write(x, from-4, "middle", Number(v))
		}
		if i%labelEvery == 0 {
			svg.line(x, bottom, x, bottom+4, "#333")
			svg.write(x, bottom+18, "middle", c.Labels[i])
		}
	}
	return svg.finish()
}

// Horizontal draws the bars from top to bottom, as SVG. Each has its whole label and its number.
// Long labels go above their bars, so that the chart fits a notebook's width.
func (c Bars) Horizontal() string {
	const top, length, numberWidth, minLeft, maxLeft = 40, 400, 150, 64, 240

	labelWidth := 0
	for _, text := range c.Labels {
		labelWidth = max(labelWidth, label.Width(EscapeControls(text), 12))
	}
	left, slot, areAbove := float64(max(minLeft, labelWidth+24)), 24.0, labelWidth+24 > maxLeft
	if areAbove {
		left, slot = minLeft, 42
	}

	bottom := top + slot*float64(len(c.Values))
	axisWidth := float64(label.Width(EscapeControls(c.ValueAxis), 12))
	axisCenter := max(left+length/2, axisWidth/2+8)
	width := max(left+length+numberWidth, axisCenter+axisWidth/2+8, float64(minLeft+labelWidth+12))

	svg := c.newCanvas(int(width), int(bottom)+48)
	svg.write(axisCenter, bottom+38, "middle", c.ValueAxis)

	scale := c.scale()
	x := func(v float64) float64 { return scale.place(v, left, left+length) }
	ticks := scale.Ticks()
	labelEvery := label.Width(ticks[len(ticks)-1].Label+"  ", 12)*(len(ticks)-1)/length + 1
	for i, tick := range ticks {
		svg.line(x(tick.Value), top, x(tick.Value), bottom, "#ddd")
		if i%labelEvery == 0 {
			svg.write(x(tick.Value), bottom+18, "middle", tick.Label)
		}
	}

	for i, v := range c.Values {
		baseline := top + slot*float64(i+1) - 8
		from, to := extent(v, x)
		svg.bar(from, baseline-13, to-from, 18)
		svg.write(to+6, baseline, "start", Number(v))

		if areAbove {
			svg.write(left+4, baseline-18, "start", c.Labels[i])
		} else {
			svg.write(left-8, baseline, "end", c.Labels[i])
		}
	}
	return svg.finish()
}

// scale includes zero, so that the lengths of the bars can be compared.
func (c Bars) scale() Scale { return NewScale(append([]float64{0}, c.Values...)) }

// extent returns the lower and the higher coordinate of a bar. Any value but zero gets a pixel.
func extent(v float64, place func(float64) float64) (from, to float64) {
	zero := place(0)
	if v == 0 || !CanDraw(v) {
		return zero, zero
	}

	end := zero + math.Copysign(max(1, math.Abs(place(v)-zero)), place(v)-zero)
	return min(zero, end), max(zero, end)
}

// canvas is an SVG document that is being written.
type canvas struct{ strings.Builder }

// newCanvas starts a picture that is wide enough for the titles. Its background is white, so that
// it is also legible in dark themes.
func (c Bars) newCanvas(width, height int) *canvas {
	title, subtitle := EscapeControls(c.Title), EscapeControls(c.Subtitle)
	width = max(width, label.Width(title, 16)+32, label.Width(subtitle, 12)+32)

	svg := &canvas{}
	fmt.Fprintf(svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" `+
		`viewBox="0 0 %[1]d %[2]d" role="img" font-family="sans-serif" font-size="12" fill="#333">`+
		`<title>%[3]s</title><rect width="100%%" height="100%%" fill="#fff"/>`+
		`<text x="16" y="22" font-size="14" font-weight="bold">%[3]s</text>`,
		width, height, escapeHTML(title))
	return svg
}

func (c *canvas) write(x, y float64, anchor, text string) {
	fmt.Fprintf(c, `<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`, x, y, anchor, escapeHTML(text))
}

func (c *canvas) line(x1, y1, x2, y2 float64, color string) {
	fmt.Fprintf(c, `<path d="M%.1f %.1fL%.1f %.1f" stroke="%s"/>`, x1, y1, x2, y2, color)
}

func (c *canvas) bar(x, y, width, height float64) {
	if width > 0 && height > 0 {
		fmt.Fprintf(c, `<rect x="%.2f" y="%.1f" width="%.2f" height="%.1f" fill="%s"/>`,
			x, y, width, height, barColor)
	}
}

func (c *canvas) finish() string { return c.String() + "</svg>" }
