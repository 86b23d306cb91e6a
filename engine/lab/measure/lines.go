package measure

import (
	"cmp"
	"slices"
)

// ShowLines draws the field y over the field x. Rows that have the same fields in by form one line,
// of which there may be 12:
//
//	measure.ShowLines(samples, "At", "Lag", "Consumers")
//
// A NaN in y leaves a gap in its line.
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
		line := Line{Name: g.label}
		for _, row := range g.rows {
			line.Points = append(line.Points, Point{xs.values[row], ys.values[row]})
		}
		slices.SortStableFunc(line.Points, func(a, b Point) int { return cmp.Compare(a.X, b.X) })
		c.Lines = append(c.Lines, line)
	}
	return c
}
