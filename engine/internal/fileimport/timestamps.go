package fileimport

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// layouts are the time formats that are detected automatically. Ambiguous ones, such as 01/02/2024, are deliberately
// absent.
var layouts = func() []string {
	all := []string{time.RFC3339, time.RFC1123Z, "Mon, 02 Jan 2006 15:04:05 GMT", "02/Jan/2006:15:04:05 -0700"}
	dates := []string{"2006-1-2", "2006/1/2", "2006.1.2", "Jan 2 2006", "Jan 2, 2006", "January 2, 2006", "2 Jan 2006", "2 January 2006", "2-Jan-2006"}
	for _, date := range dates {
		all = append(all, date)
		for _, clock := range []string{" 15:04:05", " 15:04", "T15:04:05", "T15:04", " 3:04:05 PM", " 3:04 PM"} {
			for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " -0700 MST", " UTC"} {
				all = append(all, date+clock+zone)
			}
		}
	}
	return all
}()

var epochUnits = map[string]time.Duration{"s": time.Second, "ms": time.Millisecond, "us": time.Microsecond, "ns": time.Nanosecond}

type timeParser struct {
	opt  *Options
	last string // the most recently matched time layout, which is tried first
}

func (p *timeParser) parse(s string) (t time.Time, err error) {
	unit, isUnit := epochUnits[p.opt.TimeFormat]
	switch {
	case s == "":
		return t, errors.New("the timestamp is empty")
	case isUnit || p.opt.TimeFormat == "" && isNumber(s):
		t, err = p.parseEpoch(s, unit)
	case p.opt.TimeFormat != "":
		if t, err = p.parseLayout(p.opt.TimeFormat, s); err != nil {
			err = fmt.Errorf("%.60q does not match %s %q, a Go layout such as \"02/01/2006 15:04\"", s, p.opt.name("TimeFormat"), p.opt.TimeFormat)
		}
	default:
		t, err = p.parseAnyLayout(s)
	}
	if err == nil && !time.Unix(0, t.UnixNano()).Equal(t) {
		err = fmt.Errorf("the timestamp %.60q is outside the years 1678 to 2262", s)
	}
	return t, err
}

func (p *timeParser) parseLayout(layout, s string) (time.Time, error) {
	if strings.HasSuffix(layout, "UTC") || strings.HasSuffix(layout, "GMT") {
		return time.ParseInLocation(layout, s, time.UTC)
	}
	return time.ParseInLocation(layout, s, cmp.Or(p.opt.Location, time.UTC))
}

func (p *timeParser) parseAnyLayout(s string) (time.Time, error) {
	if t, err := p.parseLayout(p.last, s); err == nil {
		return t, nil
	}
	for _, p.last = range layouts {
		if t, err := p.parseLayout(p.last, s); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%.60q is not a valid, unambiguous time; write it like 2024-01-31 12:00:00, or set %s to a Go layout "+
		`such as "02/01/2006 15:04" (day first) or "01/02/2006 15:04" (month first)`, s, p.opt.name("TimeFormat"))
}

// parseEpoch parses a Unix timestamp. If unit is 0, it picks the unit that gives a date from 1985 to 2096. Numbers
// such as 2024, 20240131 and spreadsheet serial dates fall outside that range in every unit, so they are rejected.
func (p *timeParser) parseEpoch(s string, unit time.Duration) (time.Time, error) {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !isNumber(s) {
		return time.Time{}, fmt.Errorf("the Unix timestamp %.60q is not a number", s)
	}
	for u := time.Second; unit == 0 && u > 0; u /= 1000 {
		if seconds := f * u.Seconds(); seconds >= 5e8 && seconds < 4e9 {
			unit = u
		}
	}
	if unit == 0 {
		return time.Time{}, fmt.Errorf(`ambiguous timestamp %.60s; set %s to s, ms, us or ns since 1970, or to a Go layout such as "20060102"`,
			s, p.opt.name("TimeFormat"))
	}
	if math.Abs(f*float64(unit)) >= math.MaxInt64 {
		return time.Time{}, fmt.Errorf("the timestamp %.60q is outside the years 1678 to 2262", s)
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return time.Unix(0, n*int64(unit)), nil
	}
	return time.UnixMicro(int64(math.Round(f * float64(unit) / 1000))), nil
}
