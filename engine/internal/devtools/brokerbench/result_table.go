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
				line = append(line, formatMedian(b.samples[cell{r.name, t.name}]))
			}
			for _, t := range b.targets[1:] {
				line = append(line, r.formatRatio(b.samples[cell{r.name, b.targets[0].name}], b.samples[cell{r.name, t.name}]))
			}
			writeLine(line)
		}
	}
	return out.String()
}

// formatRatio formats the median and the confidence interval of the rounds' ratios. Dividing
// within a round cancels the changes of the machine's speed that outlast it.
func (r row) formatRatio(first, other []float64) string {
	if len(other) == 0 {
		return ""
	}
	if r.lowerIsBetter {
		first, other = other, first
	}
	ratios := make([]float64, len(first))
	for i := range ratios {
		ratios[i] = first[i] / other[i]
	}

	text := fmt.Sprintf("%.2f", median(ratios))
	if low, high, ok := medianInterval(ratios); ok {
		text += fmt.Sprintf(" (%.2f–%.2f)", low, high)
	}
	return text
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
