package measure

import (
	"math"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
)

const (
	lineWidth = 1.5
	// outlineWidth is what a line gains for each line that is drawn over it.
	outlineWidth = 2.5

	// The plot is divided into cells that are about as wide as a line.
	gridColumns, gridRows = 240, 100
)

// lineWidths makes a line wider than a later one that covers most of it, so that both can be seen.
func lineWidths(p *plot.Plot, lines []Line) []vg.Length {
	cells, widths := make([]map[[2]int]bool, len(lines)), make([]vg.Length, len(lines))
	for i := len(lines) - 1; i >= 0; i-- {
		cells[i], widths[i] = crossedCells(p, lines[i]), lineWidth

		covered, widest := map[[2]int]bool{}, vg.Length(0)
		for later := i + 1; later < len(lines); later++ {
			shared := 0
			for cell := range cells[i] {
				if cells[later][cell] {
					covered[cell] = true
					shared++
				}
			}
			if 4*shared > len(cells[i]) {
				widest = max(widest, widths[later])
			}
		}

		// A shorter overlap already hides the height at which a distribution ends.
		share := float64(len(covered)) / float64(max(1, len(cells[i])))
		if share > 2.0/3 || lines[i].Steps && share > 1.0/4 {
			widths[i] = max(widest, lineWidth) + outlineWidth
		}
	}
	return widths
}

// crossedCells returns the cells of the grid through which a line passes.
func crossedCells(p *plot.Plot, l Line) map[[2]int]bool {
	cells := map[[2]int]bool{}
	cross := func(from, to Point) {
		steps := math.Ceil(max(1, math.Abs(to.X-from.X), math.Abs(to.Y-from.Y)))
		for i := range int(min(steps, gridColumns)) + 1 {
			part := float64(i) / steps
			cells[[2]int{int(from.X + part*(to.X-from.X)), int(from.Y + part*(to.Y-from.Y))}] = true
		}
	}

	for _, part := range splitAtGaps(thin(l.Points)) {
		var last Point
		for i, xy := range part {
			next := Point{gridColumns * p.X.Norm(xy.X), gridRows * p.Y.Norm(xy.Y)}
			if i == 0 {
				last = next
			}
			if corner := (Point{next.X, last.Y}); l.Steps {
				cross(last, corner)
				last = corner
			}
			cross(last, next)
			last = next
		}
	}
	return cells
}
