package fileimport

import (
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
}

// observe narrows the orders down to those that fit s, and reports whether further dates could change the decision.
func (d *dateSurvey) observe(s string) bool {
	m := numericDate.FindStringSubmatch(s)
	if m == nil {
		return false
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
