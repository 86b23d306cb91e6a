package measure

import (
	"cmp"
	"math"
	"slices"

	"logbook/engine/internal/durations"
)

// ShowLines draws the field y over the field x. Rows that have the same fields in by form one line,
// of which there may be 12:
//
//	measure.ShowLines(samples, "At", "Lag", "Consumers")
//
// Where several rows of a line have the same x, as the samples of several seeds do, it shows their
// median, and the title says so. A NaN in y is left out, which may leave a gap in its line.
func ShowLines[T any](rows []T, x, y string, by ...string) {
	showChart(newLines(newDataset(rows), x, y, by))
}

func showChart(c Chart) {
	if len(c.Lines) == 0 {
		showNoData(c.Title)
		return
	}
	c.Show()
}

func newLines(d dataset, x, y string, by []string) Chart {
	xs, ys := d.axis(x), d.axis(y)

	c := Chart{Title: composeTitle(y, by), X: xs.title, Y: ys.title}
	for _, g := range d.groupBy(by) {
		heights := map[float64][]float64{}
		for _, row := range g.rows {
			heights[xs.values[row]] = append(heights[xs.values[row]], ys.values[row])
		}
		if len(heights) < len(g.rows) {
			c.Title = composeTitle("Median "+y, by)
		}
		c.Lines = append(c.Lines, Line{Name: g.label, Points: medians(heights)})
	}
	return c
}

// medians returns a point for each x, in ascending order.
func medians(heights map[float64][]float64) (points []Point) {
	for x, all := range heights {
		p := Point{x, math.NaN()}
		if known := slices.DeleteFunc(all, math.IsNaN); len(known) > 0 {
			slices.Sort(known)
			p.Y = durations.Median(known)
		}
		points = append(points, p)
	}

	slices.SortFunc(points, func(a, b Point) int { return cmp.Or(cmp.Compare(a.X, b.X), cmp.Compare(a.Y, b.Y)) })
	return points
}
