package measure

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/figure"
	"logbook/engine/internal/label"
	"logbook/engine/lab"
)

// A line of over maxListedPoints points has a summary as its text, with sampledPoints of them.
const maxListedPoints, sampledPoints = 100, 11

// Chart is a line chart. [ShowLines] builds one from a slice of structs.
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

// Point is a data point. One with a NaN or an infinite coordinate leaves a gap in its line.
type Point struct{ X, Y float64 }

func (p Point) x() float64 { return p.X }

func (p Point) y() float64 { return p.Y }

func (p Point) isGap() bool { return !figure.CanDraw(p.X) || !figure.CanDraw(p.Y) }

// Show draws the chart in a notebook. Outside a notebook it prints the data.
func (c Chart) Show() { lab.ShowSVG(c.SVG(), c.Text()) }

// Text returns the chart's data, one series per line. For a series of over 100 points, it gives
// their range, their checksum, and some of them.
func (c Chart) Text() string {
	noteIf := func(isSet bool, note string) string {
		if isSet {
			return " (" + note + ")"
		}
		return ""
	}

	lines := []string{fmt.Sprintf("%s: %s%s by %s%s",
		c.Title, c.Y, noteIf(c.hasLogY(), "log scale"), c.X, noteIf(c.hasLogX(), "log scale"))}
	for _, l := range c.Lines {
		lines = append(lines, l.Name+noteIf(l.Steps, "steps")+":"+l.describePoints())
	}

	for i, line := range lines {
		lines[i] = figure.EscapeControls(line)
	}
	return strings.TrimSuffix(strings.Join(lines, "\n"), ",")
}

func (l Line) describePoints() string {
	var list []byte
	for _, p := range l.Points {
		list = fmt.Appendf(list, " %s at %s,", formatCompact(p.Y), formatCompact(p.X))
	}
	if len(l.Points) <= maxListedPoints {
		return string(list)
	}

	describeRange := func(coordinate func(Point) float64) string {
		values := Chart{Lines: []Line{l}}.coordinates(coordinate)
		if len(values) == 0 {
			return "NaN"
		}
		return formatCompact(slices.Min(values)) + " to " + formatCompact(slices.Max(values))
	}
	var sample Line
	for i := range sampledPoints {
		sample.Points = append(sample.Points, l.Points[i*(len(l.Points)-1)/(sampledPoints-1)])
	}
	return fmt.Sprintf(" %s at %s (%s, checksum %s), such as%s",
		describeRange(Point.y), describeRange(Point.x),
		figure.Count(int64(len(l.Points)), "point"), label.Checksum(list), sample.describePoints())
}

func (c Chart) hasLogX() bool { return c.LogX && fitsLogScale(c.coordinates(Point.x)) }

func (c Chart) hasLogY() bool { return c.LogY && fitsLogScale(c.coordinates(Point.y)) }

func fitsLogScale(values []float64) bool { return len(values) > 0 && slices.Min(values) > 0 }

// coordinates returns one coordinate of each point that is drawn.
func (c Chart) coordinates(coordinate func(Point) float64) (values []float64) {
	for _, l := range c.Lines {
		for _, p := range l.Points {
			if !p.isGap() {
				values = append(values, coordinate(p))
			}
		}
	}
	return values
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
