package measure

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"logbook/engine/internal/durations"
	"logbook/engine/internal/figure"
)

// ShowDistribution draws, for each value, the share of a set that is at most that large. The median
// is where a line crosses 50%. The set is either rows itself, or its first given field: a duration,
// a number, or a slice of them. Rows that agree in the further fields form one line, of which there
// may be 12:
//
//	measure.ShowDistribution(report.Latencies)
//	measure.ShowDistribution(reports, "LongestGap", "Acks")
//
// The axis is logarithmic if the largest value is over 100 times the smallest. A NaN is left out,
// and counted in the title. A line with infinite values, such as the gaps of outages that never
// ended, stays below 100%, and its name gives their share.
func ShowDistribution[T any](rows []T, fields ...string) {
	showChart(newDistribution(newDataset(rows), fields))
}

func newDistribution(d dataset, fields []string) Chart {
	c, by := d.chooseSet(fields)

	// All sets share one unit, so they are converted together.
	groups := d.groupBy(by)
	var all []float64
	sizes := make([]int, len(groups))
	for i, g := range groups {
		before := len(all)
		for _, row := range g.rows {
			all = appendNumbers(all, reflect.ValueOf(d.value(row, c)))
		}
		sizes[i] = len(all) - before
	}
	x := c.newAxis(all)

	chart := Chart{Title: composeTitle("Distribution of "+c.name, by), X: x.title, Y: "at most this value (%)"}
	var drawn []float64
	omitted := 0
	rest := x.values
	for i, g := range groups {
		set := slices.DeleteFunc(rest[:sizes[i]], func(v float64) bool {
			return !figure.CanDraw(v) && !math.IsInf(v, 1)
		})
		rest, omitted = rest[sizes[i]:], omitted+sizes[i]-len(set)

		size := len(set)
		set = slices.DeleteFunc(set, func(v float64) bool { return math.IsInf(v, 1) })
		drawn = append(drawn, set...)
		chart.Lines = append(chart.Lines, Line{
			Name: c.nameSet(g.label, size-len(set), size), Points: accumulate(set, size), Steps: true,
		})
	}

	if omitted > 0 {
		chart.Title += fmt.Sprintf(", without %s (NaN or infinite)", figure.Count(int64(omitted), "value"))
	}
	if len(all) == omitted {
		chart.Lines = nil
	}
	if len(drawn) > 0 {
		chart.LogX = slices.Max(drawn) > 100*slices.Min(drawn)
		extendOpenLines(chart.Lines, slices.Max(drawn))
	}
	return chart
}

// nameSet adds to a line's label how many of its values are infinite.
func (c column) nameSet(label string, infinite, size int) string {
	if infinite == 0 {
		return label
	}

	state := "infinite"
	if c.isDuration() {
		state = "never ended"
	}
	return strings.TrimSpace(fmt.Sprintf("%s (%d of %d %s)", label, infinite, size, state))
}

// extendOpenLines continues the lines that never reach 100% to the largest value.
func extendOpenLines(lines []Line, largest float64) {
	for i, l := range lines {
		if n := len(l.Points); n > 0 && l.Points[n-1].Y < 100 && l.Points[n-1].X < largest {
			lines[i].Points = append(l.Points, Point{largest, l.Points[n-1].Y})
		}
	}
}

// chooseSet returns the column to draw, with the type of its single values, and the names of the
// columns that group the rows.
func (d dataset) chooseSet(fields []string) (c column, by []string) {
	switch {
	case len(fields) > 0:
		c, by = d.column(fields[0]), fields[1:]
	case len(d.columns) == 1 && d.columns[0].index == nil:
		c = d.columns[0]
	default:
		panic(`measure: ShowDistribution needs the name of the field to draw, ` +
			`as in ShowDistribution(reports, "LongestGap")`)
	}

	if c.typ.Kind() == reflect.Slice {
		c.typ = c.typ.Elem()
	}
	if !c.isQuantity() {
		panic(fmt.Sprintf("measure: cannot draw the distribution of a %v; "+
			"use durations or numbers", c.typ))
	}
	if len(fields) == 0 && c.isDuration() {
		c.name = "duration"
	}
	return c, by
}

// appendNumbers appends a number or a duration, or a slice of them.
func appendNumbers(numbers []float64, v reflect.Value) []float64 {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Invalid:
		return append(numbers, math.NaN())
	case reflect.Slice:
		for _, element := range v.Seq2() {
			numbers = appendNumbers(numbers, element)
		}
		return numbers
	}
	if v.Type() == durationType && time.Duration(v.Int()) == durations.Forever {
		return append(numbers, math.Inf(1))
	}
	return append(numbers, v.Convert(reflect.TypeFor[float64]()).Float())
}

// accumulate sorts values, and returns the steps of their cumulative distribution, from 0%.
// They are the smallest in a set of the given size.
func accumulate(values []float64, size int) (steps []Point) {
	slices.Sort(values)
	for i, v := range values {
		if i == 0 {
			steps = append(steps, Point{v, 0})
		}
		if i == len(values)-1 || values[i+1] != v {
			steps = append(steps, Point{v, 100 * float64(i+1) / float64(size)})
		}
	}
	return steps
}
