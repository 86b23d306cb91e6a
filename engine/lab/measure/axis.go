package measure

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"logbook/engine/internal/figure"
)

// axis is the numbers of one column, in the unit that its title names.
type axis struct {
	title  string
	values []float64 // NaN for a nil pointer
}

// axis converts a column of numbers, durations or times.
func (d dataset) axis(name string) axis {
	c := d.column(name)
	isTime := c.typ == reflect.TypeFor[time.Time]()
	if !c.isQuantity() && !isTime {
		panic(fmt.Sprintf("measure: cannot put %s on an axis, because it is a %v; "+
			"use a number, a time.Duration or a time.Time", name, c.typ))
	}

	if isTime {
		return d.timeAxis(c)
	}

	var values []float64
	for row := range d.rows.Len() {
		values = appendNumbers(values, reflect.ValueOf(d.value(row, c)))
	}
	return c.newAxis(values)
}

// newAxis gives a unit to some values of the column.
func (c column) newAxis(values []float64) axis {
	switch {
	case c.isDuration():
		return newDurationAxis(c.name, "", values)
	case c.unit != "":
		return axis{fmt.Sprintf("%s (%s)", c.name, c.unit), values}
	}
	return axis{c.name, values}
}

// timeAxis measures each time from the earliest.
func (d dataset) timeAxis(c column) axis {
	start := d.earliest(c)
	values := make([]float64, d.rows.Len())
	for row := range values {
		values[row] = math.NaN()
		if t, ok := d.value(row, c).(time.Time); ok {
			values[row] = float64(t.Sub(start))
		}
	}
	return newDurationAxis(c.name, " since "+formatValue(start), values)
}

// earliest returns the first of a column's times.
func (d dataset) earliest(c column) time.Time {
	var times []time.Time
	for row := range d.rows.Len() {
		if t, ok := d.value(row, c).(time.Time); ok {
			times = append(times, t)
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}

	first, last := slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare)
	if last.Sub(first) == math.MaxInt64 {
		panic(fmt.Sprintf("measure: %s ranges from %s to %s, which is over 292 years; "+
			"leave out the rows without a time", c.name, formatValue(first), formatValue(last)))
	}
	return first
}

// newDurationAxis converts nanoseconds to the largest unit of which the longest has at least two.
func newDurationAxis(name, afterUnit string, nanoseconds []float64) axis {
	longest := 0.0
	for _, v := range nanoseconds {
		if figure.CanDraw(v) {
			longest = max(longest, math.Abs(v))
		}
	}

	unit, symbol := time.Nanosecond, "ns"
	for _, u := range []struct {
		length time.Duration
		symbol string
	}{
		{time.Microsecond, "µs"}, {time.Millisecond, "ms"}, {time.Second, "s"},
		{time.Minute, "min"}, {time.Hour, "h"}, {24 * time.Hour, "days"},
	} {
		if longest >= 2*float64(u.length) {
			unit, symbol = u.length, u.symbol
		}
	}

	for i := range nanoseconds {
		nanoseconds[i] /= float64(unit)
	}
	return axis{fmt.Sprintf("%s (%s%s)", name, symbol, afterUnit), nanoseconds}
}
