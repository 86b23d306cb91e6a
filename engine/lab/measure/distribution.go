package measure

import (
	"fmt"
	"reflect"
	"slices"
	"time"
)

// ShowDistribution draws, for each duration, the share of a set that is at most that long. The
// median is where a line crosses 50%. The set is either rows itself, or its first given field,
// which is a duration or a slice of them. Rows that agree in the further fields form one line, of
// which there may be 12:
//
//	measure.ShowDistribution(report.Latencies)
//	measure.ShowDistribution(reports, "LongestGap", "Acks")
//
// The axis is logarithmic if the longest duration is over 100 times the shortest.
func ShowDistribution[T any](rows []T, fields ...string) {
	showChart(newDistribution(newDataset(rows), fields))
}

func newDistribution(d dataset, fields []string) Chart {
	c, by := d.chooseDurations(fields)

	// All sets share one unit, so they are converted together.
	groups := d.groupBy(by)
	var all []float64
	sizes := make([]int, len(groups))
	for i, g := range groups {
		before := len(all)
		for _, row := range g.rows {
			all = appendDurations(all, d.value(row, c))
		}
		sizes[i] = len(all) - before
	}
	lengths := newDurationAxis(c.name, "", all)

	chart := Chart{
		Title: composeTitle("Distribution of "+c.name, by), X: lengths.title, Y: "at most this long (%)",
	}
	if len(all) == 0 {
		return chart
	}

	chart.LogX = slices.Max(lengths.values) > 100*slices.Min(lengths.values)
	rest := lengths.values
	for i, g := range groups {
		chart.Lines = append(chart.Lines, Line{Name: g.label, Points: accumulate(rest[:sizes[i]]), Steps: true})
		rest = rest[sizes[i]:]
	}
	return chart
}

// chooseDurations returns the column to draw, and the names of those that group the rows.
func (d dataset) chooseDurations(fields []string) (c column, by []string) {
	switch {
	case len(fields) > 0:
		c, by = d.column(fields[0]), fields[1:]
	case len(d.columns) == 1 && d.columns[0].index == nil:
		c = d.columns[0]
		c.name = "duration"
	default:
		panic(`measure: ShowDistribution needs the name of the field that has the durations, ` +
			`as in ShowDistribution(reports, "LongestGap")`)
	}

	if !c.isDuration() && !c.typ.AssignableTo(reflect.TypeFor[[]time.Duration]()) {
		panic(fmt.Sprintf("measure: cannot draw the distribution of a %v; "+
			"use a time.Duration or a []time.Duration", c.typ))
	}
	return c, by
}

// appendDurations appends the nanoseconds of a duration, or of a slice of them.
func appendDurations(nanoseconds []float64, value any) []float64 {
	switch v := reflect.Indirect(reflect.ValueOf(value)); v.Kind() {
	case reflect.Int64:
		return append(nanoseconds, float64(v.Int()))
	case reflect.Slice:
		for i := range v.Len() {
			nanoseconds = append(nanoseconds, float64(v.Index(i).Int()))
		}
	}
	return nanoseconds
}

// accumulate sorts values, and returns the steps of their cumulative distribution, from 0%.
func accumulate(values []float64) (steps []Point) {
	slices.Sort(values)
	for i, v := range values {
		if i == 0 {
			steps = append(steps, Point{v, 0})
		}
		if i == len(values)-1 || values[i+1] != v {
			steps = append(steps, Point{v, 100 * float64(i+1) / float64(len(values))})
		}
	}
	return steps
}
