package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// row is one measured quantity in the result table.
type row struct {
	name          string
	label         string // shown instead of name, if set
	unit          string
	lowerIsBetter bool
}

// table formats the medians as Markdown. The ratio columns compare the first target with each of the
// others, and are above 1 where the first is better.
func (b *bench) table() string {
	var out strings.Builder
	writeLine := func(cells []string) { fmt.Fprintf(&out, "| %s |\n", strings.Join(cells, " | ")) }
	header := []string{"workload", "unit"}
	for _, t := range b.targets {
		header = append(header, t.name)
	}
	for _, t := range b.targets[1:] {
		header = append(header, "vs. "+t.name)
	}
	writeLine(header)
	writeLine(append([]string{"---", "---"}, slices.Repeat([]string{"---:"}, len(header)-2)...))
	for _, w := range b.workloads {
		for _, r := range w.rows {
			line := []string{cmp.Or(r.label, r.name), r.unit}
			for _, t := range b.targets {
				line = append(line, formatMedian(slices.Concat(b.series(r, t.name)...)))
			}
			for _, t := range b.targets[1:] {
				line = append(line, formatRatios(r.ratios(b.series(r, b.targets[0].name), b.series(r, t.name))))
			}
			writeLine(line)
		}
	}

	if i := slices.IndexFunc(b.targets, func(t target) bool { return t.product == apache }); i >= 0 && b.rounds > 1 {
		line := make([]string, len(header))
		line[0], line[1] = "Kafka's last round of a start, relative to its first", "ratio"
		line[2+i] = formatRatios([][]float64{b.gainsAfterWarmUp(b.targets[i].name)})
		writeLine(line)
	}
	return out.String()
}

// series returns a target's values of a row, for each start.
func (b *bench) series(r row, target string) (starts [][]float64) {
	for _, s := range b.starts {
		if values := s[r.name][target]; len(values) > 0 {
			starts = append(starts, values)
		}
	}
	return starts
}

// ratio returns how many times better one value is than another.
func (r row) ratio(one, other float64) float64 {
	if r.lowerIsBetter {
		return other / one
	}
	return one / other
}

// ratios returns the ratio of each round of each start. Dividing within a round cancels the changes
// of the machine's speed that outlast it.
func (r row) ratios(first, other [][]float64) [][]float64 {
	starts := make([][]float64, len(other))
	for s := range other {
		for i, v := range other[s] {
			starts[s] = append(starts[s], r.ratio(first[s][i], v))
		}
	}
	return starts
}

// formatRatios formats the median and the confidence interval of the ratios of all starts. The
// rounds of one start are not independent, so the interval also includes the median of each start.
func formatRatios(starts [][]float64) string {
	all := slices.Concat(starts...)
	if len(all) == 0 {
		return ""
	}

	text := fmt.Sprintf("%.2f", median(all))
	low, high, ok := medianInterval(all)
	if !ok {
		return text
	}
	for _, ratios := range starts {
		low, high = min(low, median(ratios)), max(high, median(ratios))
	}
	return text + fmt.Sprintf(" (%.2f–%.2f)", low, high)
}

func formatMedian(samples []float64) string {
	if len(samples) == 0 {
		return ""
	}
	return formatValue(median(samples))
}

// formatValue formats v with at least three significant digits.
func formatValue(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}
