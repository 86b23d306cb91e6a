package measure

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"

	"logbook/engine/internal/figure"
	"logbook/engine/internal/label"
)

const (
	// The size of a chart, in typographic points. It grows to fit its labels and its legend.
	chartWidth, chartHeight = 510, 260
	fontSize, titleSize     = 9, 11

	maxDots        = 60   // a line with more points has no dot on each
	maxDrawnPoints = 1000 // a line with more points is thinned
)

var lineColors = []color.Color{
	color.RGBA{0x1f, 0x6f, 0xb4, 255}, color.RGBA{0xc2, 0x57, 0x0c, 255},
	color.RGBA{0x2f, 0x7d, 0x32, 255}, color.RGBA{0x8e, 0x3a, 0x9e, 255},
}

// SVG renders the chart. Its background is white, so that it is also legible in dark themes.
func (c Chart) SVG() string {
	p := newPlot(c)

	// The legend goes below the plot, where it covers no line.
	legend := plot.NewLegend()
	legend.Left, legend.Padding, legend.XOffs, legend.YOffs = true, 3, 12, 6
	legend.TextStyle.Font = p.X.Label.TextStyle.Font

	width := max(chartWidth, textWidth(p.Title.Text, titleSize)+30, textWidth(p.X.Label.Text, fontSize)+90)
	for i, thickness := range lineWidths(p, c.Lines) {
		l := c.Lines[i]
		style := addLine(p, l, i, thickness)
		if name := shorten(l.Name); name != "" {
			legend.Add(name, &plotter.Line{LineStyle: style})
			width = max(width, textWidth(name, fontSize)+48)
		}
	}

	legendHeight := legend.Rectangle(draw.Canvas{}).Size().Y
	height := max(chartHeight, textWidth(p.Y.Label.Text, fontSize)+70) + legendHeight
	canvas := vgsvg.New(width, height)
	whole := draw.New(canvas)
	whole.SetColor(color.White)
	whole.Fill(whole.Path())
	p.Draw(draw.Crop(whole, 4, -12, 8+legendHeight, -6))
	legend.Draw(whole)

	var b bytes.Buffer
	if _, err := canvas.WriteTo(&b); err != nil {
		panic(err) // writes to a bytes.Buffer cannot fail
	}
	_, svg, _ := strings.Cut(b.String(), "<svg ")
	return fmt.Sprintf(`<svg role="img" aria-label="%s" `, html.EscapeString(c.Text())) + svg
}

// newPlot returns a plot with the chart's titles and axes.
func newPlot(c Chart) *plot.Plot {
	p := plot.New()
	p.Title.Text, p.X.Label.Text, p.Y.Label.Text = figure.EscapeControls(c.Title), shorten(c.X), shorten(c.Y)
	p.Title.TextStyle.Font.Variant, p.Title.TextStyle.Font.Size = "Sans", titleSize
	p.Title.Padding = 6
	for _, f := range []*font.Font{
		&p.X.Label.TextStyle.Font, &p.Y.Label.TextStyle.Font, &p.X.Tick.Label.Font, &p.Y.Tick.Label.Font,
	} {
		f.Variant, f.Size = "Sans", fontSize
	}

	grid := plotter.NewGrid()
	grid.Vertical.Color, grid.Horizontal.Color = color.Gray{0xdd}, color.Gray{0xdd}
	p.Add(grid)

	setRange(&p.X, c.coordinates(Point.x), c.hasLogX())
	heights := c.coordinates(Point.y)
	if !c.hasLogY() && !isNarrow(heights) {
		heights = append(heights, 0)
	}
	setRange(&p.Y, heights, c.hasLogY())
	return p
}

// isNarrow reports whether values vary, but so little that they would look flat beside zero.
func isNarrow(values []float64) bool {
	if len(values) == 0 {
		return false
	}
	low, high := slices.Min(values), slices.Max(values)
	return low < high && high-low < max(high, -low)/5
}

func shorten(text string) string { return label.Shorten(figure.EscapeControls(text), maxLabel) }

// textWidth allows for a wider font than the one by which the library centers a label.
func textWidth(text string, size int) vg.Length { return vg.Length(label.Width(text, size)) * 1.25 }

// addLine draws the line with the given index, and returns its style.
func addLine(p *plot.Plot, l Line, index int, width vg.Length) draw.LineStyle {
	style := draw.LineStyle{Color: lineColors[index%len(lineColors)], Width: width}
	if round := index / len(lineColors); round > 0 { // the colors repeat
		style.Dashes = []vg.Length{max(1, 8/vg.Length(round*round)), 3}
	}

	for _, part := range splitAtGaps(thin(l.Points)) {
		line := &plotter.Line{XYs: part, LineStyle: style}
		if l.Steps {
			line.StepStyle = plotter.PostStep
		}
		p.Add(line)

		if len(part) == 1 || !l.Steps && len(l.Points) <= maxDots {
			dot := draw.GlyphStyle{Color: style.Color, Shape: draw.CircleGlyph{}, Radius: 2 + (width-lineWidth)/2}
			p.Add(&plotter.Scatter{XYs: part, GlyphStyle: dot})
		}
	}
	return style
}

// thin cuts a long line into more pieces than a chart is wide in points. Of each, it keeps the
// ends, the lowest and the highest point, and the first gap, so no peak disappears.
func thin(points []Point) (kept []Point) {
	if len(points) <= maxDrawnPoints {
		return points
	}

	for piece := range slices.Chunk(points, len(points)/maxDrawnPoints+1) {
		keep := []int{0, len(piece) - 1}
		if gap := slices.IndexFunc(piece, Point.isGap); gap >= 0 {
			keep = append(keep, gap)
		}
		if drawn := slices.DeleteFunc(slices.Clone(piece), Point.isGap); len(drawn) > 0 {
			byHeight := func(a, b Point) int { return cmp.Compare(a.Y, b.Y) }
			keep = append(keep, slices.Index(piece, slices.MinFunc(drawn, byHeight)))
			keep = append(keep, slices.Index(piece, slices.MaxFunc(drawn, byHeight)))
		}

		slices.Sort(keep)
		for _, i := range slices.Compact(keep) {
			kept = append(kept, piece[i])
		}
	}
	return kept
}

// splitAtGaps returns the runs of points that can be drawn.
func splitAtGaps(points []Point) (parts []plotter.XYs) {
	for i, p := range points {
		switch {
		case p.isGap():
		case i == 0 || points[i-1].isGap():
			parts = append(parts, plotter.XYs{plotter.XY(p)})
		default:
			parts[len(parts)-1] = append(parts[len(parts)-1], plotter.XY(p))
		}
	}
	return parts
}

// setRange makes an axis cover the values, and end at ticks.
func setRange(axis *plot.Axis, values []float64, isLog bool) {
	if isLog {
		axis.Scale, axis.Tick.Marker = plot.LogScale{}, plot.LogTicks{Prec: -1}
		axis.Min = math.Pow10(max(-300, int(math.Floor(math.Log10(slices.Min(values))))))
		axis.Max = max(10*axis.Min, math.Pow10(int(math.Ceil(math.Log10(slices.Max(values))))))
		return
	}

	scale := figure.NewScale(values)
	var ticks plot.ConstantTicks
	for _, tick := range scale.Ticks() {
		ticks = append(ticks, plot.Tick(tick))
	}
	axis.Min, axis.Max, axis.Tick.Marker = scale.Low, scale.High, ticks
}
