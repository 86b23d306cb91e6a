package fileimport

import (
	"math/bits"
	"regexp"
	"slices"
	"strconv"
)

// order is one way to read a date such as 01/02/03.
type order int

const (
	dayFirst order = iota
	monthFirst
	yearFirst // with two digits for the year
)

var allOrders = []order{dayFirst, monthFirst, yearFirst}

func (o order) String() string { return [...]string{"day first", "month first", "year first"}[o] }

// orderLayouts has the time layouts of each order. Those with one digit for the day or month also accept two.
var orderLayouts = [...][]string{
	dayFirst:   withClocks("2/1/2006", "2.1.2006", "2-1-2006", "2/1/06", "2.1.06", "2-1-06"),
	monthFirst: withClocks("1/2/2006", "1.2.2006", "1-2-2006", "1/2/06", "1.2.06", "1-2-06"),
	yearFirst:  withClocks("06/01/02", "06.01.02", "06-01-02"),
}

// numericDate matches the start of a timestamp that needs an order.
var numericDate = regexp.MustCompile(`^(\d\d?)[-/.]\d\d?[-/.](\d+)`)

// dateSurvey finds the orders that fit every date of a file.
type dateSurvey struct {
	parser      timeParser
	first, last [100]bool // the two-digit numbers seen at the start and at the end of a date
	named       namedSurvey
}

// observe narrows the orders down to those that fit s, and reports whether further dates could change the decision.
func (d *dateSurvey) observe(s string) bool {
	m := numericDate.FindStringSubmatch(s)
	if m == nil {
		return d.named.observe(s)
	}
	if len(m[2]) == 2 {
		first, _ := strconv.Atoi(m[1])
		last, _ := strconv.Atoi(m[2])
		d.first[first], d.last[last] = true, true
	}
	return len(d.parser.narrow(s)) > 1
}

// decide returns the orders that remain. Most dates like 27/03/18 also fit with the year first, so it drops that order
// if the first number varies more than the last, as days do.
func (d *dateSurvey) decide() []order {
	count := func(seen [100]bool) int { return len(slices.DeleteFunc(seen[:], func(b bool) bool { return !b })) }
	orders := d.parser.orders
	if len(orders) > 1 && count(d.first) > count(d.last) {
		return slices.DeleteFunc(orders, func(o order) bool { return o == yearFirst })
	}
	return orders
}

// namedLayouts has the layouts for dates such as 25-Sep-21. They are only for advice.
var namedLayouts = [...][]string{
	dayFirst:  withClocks("2-Jan-06", "2/Jan/06", "2.Jan.06"),
	yearFirst: withClocks("06-Jan-02", "06/Jan/02", "06.Jan.02"),
}

// namedSurvey looks for signs that dates such as 21-Sep-25 start with the year. They are never read
// that way without a layout, since the mistake 31-Sep-21 would become a day in 2031.
type namedSurvey struct {
	first, last uint32 // the sets of numbers seen at the start and at the end of a date
	settled     bool   // some date cannot start with the year
}

// observe reports whether further dates could change the decision.
func (n *namedSurvey) observe(s string) bool {
	d, ok := scanNamedDate(s)
	if !ok || !d.shortYear {
		return false
	}

	reversed := namedDate{year: 2000 + d.day, month: d.month, day: d.year % 100}
	if _, exists := reversed.wall(); !exists || !d.reversible {
		n.settled = true
		return false
	}

	n.first |= 1 << d.day
	n.last |= 1 << reversed.day
	return bits.OnesCount32(n.first) < 31
}

// yearMayLead reports whether the last number has at least twice as many values as the first, as
// days do. A smaller lead is common by chance in dates from many years. Nor is it a sign in monthly
// or yearly figures, which are dated at the start or the end of a month.
func (n *namedSurvey) yearMayLead() bool {
	const monthEdges = 1<<1 | 1<<28 | 1<<29 | 1<<30 | 1<<31
	lastVariesMore := bits.OnesCount32(n.last) >= 2*bits.OnesCount32(n.first)
	return !n.settled && lastVariesMore && n.first&^monthEdges != 0
}
