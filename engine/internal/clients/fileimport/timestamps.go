package fileimport

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// layouts are the time formats that have only one reading. They have no zone names; see cutZone.
// Those with a month's name serve advice, and the few spellings that scanNamedDate does not know.
var layouts = append([]string{time.RFC3339, "02/Jan/2006:15:04:05 -0700", time.ANSIC, time.RubyDate, "Jan _2 15:04:05 2006"},
	withClocks("2006-1-2", "2006/1/2", "2006.1.2", "Jan 2 2006", "Jan 2, 2006", "January 2, 2006", "2 Jan 2006", "2 January 2006", "2-Jan-2006",
		"Mon, 2 Jan 2006", "Mon Jan 2 2006", "Mon 2 Jan 2006", "Monday, January 2, 2006")...)

// compactLayouts are suggested but never detected, because their values could also be Unix times.
var compactLayouts = []string{
	"20060102", "2006010215", "200601021504", "20060102150405", "20060102T150405Z07", "20060102T150405", "20060102 150405", "2006", "2006-01",
}

var clocks = []string{
	" 15:04:05", " 15:04", "T15:04:05", "T15:04", ", 15:04:05", ", 15:04",
	" 3:04:05 PM", " 3:04 PM", ", 3:04:05 PM", ", 3:04 PM", " 15.04.05",
}

// withClocks returns each date layout alone, and with each way to write a time and an offset.
func withClocks(dates ...string) (all []string) {
	for _, date := range dates {
		all = append(all, date)
		for _, clock := range clocks {
			for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " -0700 MST"} {
				all = append(all, date+clock+zone)
			}
		}
	}
	return all
}

var epochUnits = map[string]time.Duration{"s": time.Second, "ms": time.Millisecond, "us": time.Microsecond, "ns": time.Nanosecond}

type timeParser struct {
	opt    *Options
	first  string  // the first timestamp that was read, for advice
	orders []order // the orders that fit every date so far; nil before the first
	// The most recently matched layouts, which are tried first.
	last        string
	lastByOrder [len(orderLayouts)]string
	named       *time.Location // the zone that a timestamp last named
	clocks      clockChanges
	firstSlot   timeSlot                    // the first timestamp, if it could be a slot
	hasOffsets  bool                        // some timestamp cannot be a slot
	lastZone    struct{ text, zone string } // the argument and the result of the last readZone
	noted       struct{ order, century, future bool }
}

// parse returns the time that s stands for. line is for notes.
func (p *timeParser) parse(s string, line int64) (t time.Time, err error) {
	p.clocks.change = noChange
	unit, isUnit := epochUnits[p.opt.TimeFormat]
	switch {
	case s == "":
		return t, fmt.Errorf("the timestamp is empty; fill it in, or omit %s", p.opt.name("Time"))
	case isUnit || (p.opt.TimeFormat == "" && isNumber(s)):
		t, err = p.parseEpoch(s, unit)
	case p.opt.TimeFormat != "":
		t, err = p.parseLayout(s)
	case s[0] <= '9' && len(s) > 2 && strings.ContainsAny(s[1:3], "-/.") && numericDate.MatchString(s):
		t, err = p.parseNumericDate(s, line)
	case len(s) > 5 && countDigits(s) == 4 && isDigit(s[5]): // as in 2024-01-31
		t, err = p.parseText(s, layouts, &p.last)
	default:
		t, err = p.parseNamedDate(s, line)
	}
	switch {
	case errors.Is(err, errNoLayout) && p.opt.TimeFormat != "":
		return t, fmt.Errorf("%.60q does not match %s; %s",
			s, p.opt.name("TimeFormat"), formatAdvice(s, p.first, p.opt))
	case errors.Is(err, errNoLayout):
		return t, fmt.Errorf("%.60q is not a valid time in a known format; %s",
			s, formatAdvice(s, p.first, p.opt))
	case err != nil:
		return t, err
	case t.Year() == 0:
		return t, fmt.Errorf("the timestamp %.60q has no year; add it to the file and to the layout", s)
	case !isStorable(t):
		return t, fmt.Errorf("the timestamp %.60q is outside the years 1678 to 2262", s)
	}

	if p.opt.TimeFormat == "" {
		if err := p.checkSlot(s, line); err != nil {
			return t, err
		}
	}
	if t, err = p.resolveClockChange(s, t, line); err != nil {
		return t, err
	}

	p.first = cmp.Or(p.first, s)
	p.noteFuture(s, t, line)
	return t, nil
}

func isStorable(t time.Time) bool { return time.Unix(0, t.UnixNano()).Equal(t) }

// noteFuture warns once about a time that is further ahead than a wrong time zone could explain.
func (p *timeParser) noteFuture(s string, t time.Time, line int64) {
	if p.noted.future || t.Sub(p.opt.started) < 24*time.Hour {
		return
	}
	p.noted.future = true
	advice := cmp.Or(rereadAdvice(s, t, p.opt), "check "+p.opt.name("TimeFormat"))
	p.opt.notef("line %d: %.60q is read as %s, which is in the future; if that is wrong, %s", line, s, formatUTC(t), advice)
}

var errNoLayout = errors.New("no layout fits")

// parseText parses s with the first layout that fits, starting with the one in last, and applies the zone that s names.
func (p *timeParser) parseText(s string, layouts []string, last *string) (time.Time, error) {
	text, zone := cutZone(s)
	wall, layout, ok := parseAny(text, zone != "", layouts, last)
	if !ok {
		return time.Time{}, errNoLayout
	}
	in := cmp.Or(p.opt.Location, time.UTC)
	hasOffset := strings.Contains(layout, "Z07") || strings.Contains(layout, "-07")
	switch {
	case hasOffset:
		return wall, nil
	case zone == "" && strings.HasSuffix(layout, "Z"):
		in = time.UTC
	case zone != "" || strings.Contains(layout, "MST"):
		wall, _ := time.ParseInLocation(layout, text, time.UTC) // parseAny has parsed it
		name, _ := wall.Zone()
		return p.inZone(wall.UTC(), cmp.Or(zone, name))
	}
	return p.inLocation(wall, in), nil
}

// parseAny parses text with the first layout that fits. It returns that layout, without its zone
// name if the text has lost its own.
func parseAny(
	text string, zoneCut bool, layouts []string, last *string,
) (t time.Time, fitting string, ok bool) {
	fits := func(layout string) bool {
		fitting = layout
		if zoneCut {
			fitting, _ = cutZone(layout)
		}
		var err error
		t, err = time.Parse(fitting, text)
		return err == nil
	}
	if *last != "" && fits(*last) {
		return t, fitting, true
	}
	if i := slices.IndexFunc(layouts, fits); i >= 0 {
		*last = layouts[i]
		return t, fitting, true
	}
	return t, "", false
}

// narrow returns the remaining orders that fit the date s. Unless there is none, it forgets the others.
func (p *timeParser) narrow(s string) []order {
	if p.orders == nil {
		p.orders = allOrders
	}
	text, zone := cutZone(s)
	fitting := slices.DeleteFunc(slices.Clone(p.orders), func(o order) bool {
		_, _, ok := parseAny(text, zone != "", orderLayouts[o], &p.lastByOrder[o])
		return !ok
	})
	if len(fitting) > 0 {
		p.orders = fitting
	}
	return fitting
}

// parseNumericDate parses a date such as 01/02/2024, if every order that remains gives the same time.
func (p *timeParser) parseNumericDate(s string, line int64) (t time.Time, err error) {
	fitting := p.narrow(s)
	if len(fitting) == 0 && len(p.orders) == 1 {
		return t, fmt.Errorf("%.60q is not a valid time with the %s, as in the other rows; fix the row", s, p.orders[0])
	}
	if len(fitting) == 0 {
		return t, errNoLayout
	}
	for i, o := range fitting {
		reading, err := p.parseText(s, orderLayouts[o], &p.lastByOrder[o])
		if err != nil {
			return t, err
		}
		if i > 0 && !reading.Equal(t) {
			return t, fmt.Errorf("%.60q is ambiguous, and no other row settles the order; %s",
				s, formatAdvice(s, p.first, p.opt))
		}
		t = reading
	}
	if len(fitting) == 1 && !p.noted.order {
		p.noted.order = true
		p.opt.notef("dates are read with the %s: %.60q in line %d is %s", fitting[0], s, line, t.Format("2 January 2006"))
	}
	return t, nil
}

// parseNamedDate parses a date with a month's name.
func (p *timeParser) parseNamedDate(s string, line int64) (time.Time, error) {
	d, ok := scanNamedDate(s)
	if !ok || !p.loadZone(d.zone) {
		t, err := p.parseText(s, layouts, &p.last)
		if d.incomplete && errors.Is(err, errNoLayout) {
			return t, fmt.Errorf("%.60q is not a valid time, because it lacks a day or a year; %s",
				s, formatAdvice(s, p.first, p.opt))
		}
		return t, err
	}

	wall, exists := d.wall()
	switch {
	case !exists:
		advice := "fix it"
		if len(fittingLayouts(s, p.first)) > 0 {
			advice += fmt.Sprintf(" or, if every date starts with the year, set %s to %s",
				p.opt.name("TimeFormat"), suggestLayouts(s, p.first))
		}
		return wall, fmt.Errorf("%.60q is not a valid time, because %s %d has no day %d; %s",
			s, d.month, d.year, d.day, advice)
	case d.reversible && p.opt.survey.yearMayLead:
		return wall, fmt.Errorf("%.60q is ambiguous, and no other row settles the order; "+
			"write the years with four digits, or set %s to %s",
			s, p.opt.name("TimeFormat"), suggestLayouts(s, p.first))
	case d.shortYear && !p.noted.century:
		p.noted.century = true
		p.opt.notef("two-digit years are read as %d to %d: %.60q in line %d is %s",
			lastShortYear-99, lastShortYear, s, line, wall.Format("2 January 2006"))
	}

	if p.lastZone.zone != "" {
		return p.inZone(wall, p.lastZone.zone)
	}
	return p.inLocation(wall, cmp.Or(p.opt.Location, time.UTC)), nil
}

// loadZone sets p.lastZone, and reports whether text is a zone or empty.
func (p *timeParser) loadZone(text string) bool {
	if text == p.lastZone.text {
		return true
	}

	zone, ok := readZone(text)
	if ok {
		p.lastZone.text = text
		p.lastZone.zone = zone
	}
	return ok
}

// detectUnit returns the unit that makes a Unix timestamp a date from 1985 to 2096, or 0. Numbers
// such as 2024, 20240131 and spreadsheet serial dates fall outside that range in every unit.
func detectUnit(timestamp float64) time.Duration {
	for unit := time.Second; unit > 0; unit /= 1000 {
		if seconds := timestamp * unit.Seconds(); seconds >= 5e8 && seconds < 4e9 {
			return unit
		}
	}
	return 0
}

// compactHour matches digits that start like 2023063022 or 23063022.
var compactHour = regexp.MustCompile(`^(19|20)?\d\d(0[1-9]|1[0-2])([0-2]\d|3[01])([01]\d|2[0-3])`)

// parseEpoch parses a Unix timestamp. If unit is 0, it detects the unit.
func (p *timeParser) parseEpoch(s string, unit time.Duration) (time.Time, error) {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !isNumber(s) {
		return time.Time{}, fmt.Errorf("the Unix timestamp %.60q is not a number", s)
	}
	mayBeHour := unit == 0 && p.first == "" && compactHour.MatchString(s)
	unit = cmp.Or(unit, detectUnit(f))
	if unit == 0 || (mayBeHour && f*unit.Seconds() > float64(p.opt.started.AddDate(0, 0, 1).Unix())) {
		return time.Time{}, fmt.Errorf("ambiguous timestamp %.60s; %s", s, formatAdvice(s, p.first, p.opt))
	}
	if math.Abs(f*float64(unit)) >= math.MaxInt64 {
		return time.Time{}, fmt.Errorf("the timestamp %.60q is outside the years 1678 to 2262", s)
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return time.Unix(0, n*int64(unit)), nil
	}
	return time.UnixMicro(int64(math.Round(f * float64(unit) / 1000))), nil
}
