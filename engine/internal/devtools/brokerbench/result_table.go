package main

import (
	"cmp"
	"fmt"
	"math"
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

// table formats each median and its range as Markdown. The ratio columns compare the first target with each of the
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
				line = append(line, formatSamples(b.samples[cell{r.name, t.name}]))
			}
			for _, t := range b.targets[1:] {
				line = append(line, r.formatRatio(b.samples[cell{r.name, b.targets[0].name}], b.samples[cell{r.name, t.name}]))
			}
			writeLine(line)
		}
	}
	return out.String()
}

func (r row) formatRatio(first, other []float64) string {
	if len(other) == 0 {
		return ""
	}
	if r.lowerIsBetter {
		first, other = other, first
	}
	return fmt.Sprintf("%.2f", median(first)/median(other))
}

func formatSamples(samples []float64) string {
	if len(samples) == 0 {
		return ""
	}
	return fmt.Sprintf("%s (%s–%s)", formatValue(median(samples)), formatValue(slices.Min(samples)), formatValue(slices.Max(samples)))
}

// formatValue formats v with at least three significant digits.
func formatValue(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

func median(samples []float64) float64 {
	samples = slices.Sorted(slices.Values(samples))
	return (samples[(len(samples)-1)/2] + samples[len(samples)/2]) / 2
}

// p99 returns the 99th percentile by the nearest-rank method.
func p99(samples []float64) float64 {
	return slices.Sorted(slices.Values(samples))[int(math.Ceil(0.99*float64(len(samples))))-1]
}
