package measure

import (
	"bytes"
	"fmt"
	"html"
	"image/color"
	"math"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"

	"logbook/engine/lab"
)

// Chart is a line chart.
type Chart struct {
	Title      string
	X, Y       string // axis labels, with units
	LogX, LogY bool
	Lines      []Line
}

// Line is one series of a Chart.
type Line struct {
	Name   string
	Points []Point
	Steps  bool // draw as a step function
}

// Point is a data point.
type Point struct{ X, Y float64 }

// Show draws the chart in a notebook. Outside a notebook it prints the data.
func (c Chart) Show() { lab.ShowSVG(c.SVG(), c.Text()) }

// Text returns the chart's data, one series per line.
func (c Chart) Text() string {
	var b strings.Builder
	noteIf := func(isSet bool, note string) string {
		if isSet {
			return " (" + note + ")"
		}
		return ""
	}
	fmt.Fprintf(&b, "%s: %s%s by %s%s",
		c.Title, c.Y, noteIf(c.hasLogY(), "log scale"), c.X, noteIf(c.hasLogX(), "log scale"))
	for _, l := range c.Lines {
		fmt.Fprintf(&b, "\n%s%s:", l.Name, noteIf(l.Steps, "steps"))
		for _, p := range l.Points {
			fmt.Fprintf(&b, " %s at %s,", formatCompact(p.Y), formatCompact(p.X))
		}
	}
	return strings.TrimSuffix(b.String(), ",")
}

// The size of a rendered chart, in typographic points. It grows to fit a long title or axis label.
const chartWidth, chartHeight = 510, 260

var lineColors = []color.Color{
	color.RGBA{0x1f, 0x6f, 0xb4, 255}, color.RGBA{0xc2, 0x57, 0x0c, 255}, color.RGBA{0x2f, 0x7d, 0x32, 255}, color.RGBA{0x8e, 0x3a, 0x9e, 255},
}

// SVG renders the chart.
func (c Chart) SVG() string {
	p := newPlot(c.Title, c.X, c.Y)
	if c.hasLogX() {
		p.X.Scale, p.X.Tick.Marker = plot.LogScale{}, plot.LogTicks{Prec: -1}
	}
	if c.hasLogY() {
		p.Y.Scale, p.Y.Tick.Marker = plot.LogScale{}, plot.LogTicks{Prec: -1}
	} else {
		p.Y.Min = 0
	}
	for i, l := range c.Lines {
		var at plotter.XYs
		for _, x := range l.Points {
			at = append(at, plotter.XY(x))
		}
		line, dots, err := plotter.NewLinePoints(at)
		if err != nil {
			continue // the series has no plottable points
		}
		line.Color, dots.Color = lineColors[i%len(lineColors)], lineColors[i%len(lineColors)]
		line.Width, dots.Shape, dots.Radius = 1.5, draw.CircleGlyph{}, 2
		if round := i / len(lineColors); round > 0 { // the colors repeat
			line.Dashes = []vg.Length{vg.Length(12 / round), 3}
		}
		if l.Steps {
			line.StepStyle = plotter.PostStep
			p.Add(line)
		} else {
			p.Add(line, dots)
		}
		p.Legend.Add(l.Name, line)
	}
	return renderSVG(p, c.Text())
}

func (c Chart) hasLogX() bool {
	return c.LogX && c.allPositive(func(p Point) float64 { return p.X })
}

func (c Chart) hasLogY() bool {
	return c.LogY && c.allPositive(func(p Point) float64 { return p.Y })
}

// allPositive reports whether the chart has points and all are positive, as a logarithmic axis requires.
func (c Chart) allPositive(coordinate func(Point) float64) bool {
	any := false
	for _, l := range c.Lines {
		for _, p := range l.Points {
			any = true
			if coordinate(p) <= 0 {
				return false
			}
		}
	}
	return any
}

// newPlot returns an empty plot.
func newPlot(title, x, y string) *plot.Plot {
	p := plot.New()
	p.Title.Text, p.X.Label.Text, p.Y.Label.Text = title, x, y
	p.Title.TextStyle.Font.Variant, p.Title.TextStyle.Font.Size = "Sans", 11
	for _, f := range []*font.Font{&p.X.Label.TextStyle.Font, &p.Y.Label.TextStyle.Font, &p.X.Tick.Label.Font, &p.Y.Tick.Label.Font, &p.Legend.TextStyle.Font} {
		f.Variant, f.Size = "Sans", 9
	}
	p.Title.Padding = 6
	p.Legend.Top, p.Legend.Left = true, true
	p.Legend.Padding = 3
	p.X.Min, p.X.Max, p.Y.Max = math.Inf(1), math.Inf(-1), 1 // initial axis ranges, which the plot library extends as data is added
	p.Add(plotter.NewGrid())
	return p
}

// renderSVG renders a plot as SVG. The given text describes the image to screen readers.
func renderSVG(p *plot.Plot, text string) string {
	if math.IsInf(p.X.Min, 0) {
		p.X.Min, p.X.Max = 0, 1
	}

	// A browser may choose a wider font than the one by which the labels are centered.
	const slack = 1.4
	width := max(chartWidth, slack*p.Title.TextStyle.Width(p.Title.Text)+30,
		slack*p.X.Label.TextStyle.Width(p.X.Label.Text)+90)
	height := max(chartHeight, slack*p.Y.Label.TextStyle.Width(p.Y.Label.Text)+70)

	c := vgsvg.New(width, height)
	p.Draw(draw.Crop(draw.New(c), 4, -12, 4, -6))
	var b bytes.Buffer
	if _, err := c.WriteTo(&b); err != nil {
		panic(err) // writes to a bytes.Buffer cannot fail
	}
	_, svg, _ := strings.Cut(b.String(), "<svg ")
	return fmt.Sprintf(`<svg role="img" aria-label="%s" `, html.EscapeString(text)) + svg
}

// formatCompact formats a number with a k or M suffix if it is large and that loses no digit.
// A fraction gets 15 digits, since the rounding errors beyond those differ between processors.
func formatCompact(v float64) string {
	if v != math.Trunc(v) {
		return strconv.FormatFloat(v, 'g', 15, 64)
	}

	unit, suffix := 1.0, ""
	switch m := math.Abs(v); {
	case m >= 1e6:
		unit, suffix = 1e6, "M"
	case m >= 1e4:
		unit, suffix = 1e3, "k"
	}

	precision := unit / 100
	if math.Abs(v) >= 100*unit {
		precision = unit
	}
	if unit == 1 || math.Mod(v, precision) != 0 {
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return strconv.FormatFloat(v/unit, 'f', -1, 64) + suffix
}
