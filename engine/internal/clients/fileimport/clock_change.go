package fileimport

import (
	"fmt"
	"strings"
	"time"
)

// clockChange says whether a local time names exactly one instant.
type clockChange uint8

const (
	noChange clockChange = iota
	repeated             // the clocks go back, and show the time twice
	skipped              // the clocks go forward, and never show it
)

// clockChanges is what a timeParser knows about changes of the clocks.
type clockChanges struct {
	change clockChange // of the last timestamp
	other  time.Time   // its other instant if it is repeated, or its clock in UTC if it is skipped

	// These fields serve the RepeatedHour "ordered".
	previous    time.Time
	hadTie      bool // consecutive rows have had the same time
	inFirstPass bool // the previous row was taken for the first pass of a repeated hour
}

// inLocation is like atWallClock, and sets p.clocks.change.
func (p *timeParser) inLocation(wall time.Time, l *time.Location) time.Time {
	if l == time.UTC {
		return wall
	}

	t := atWallClock(wall, l)
	offsetAt := func(t time.Time) time.Duration {
		_, seconds := t.In(l).Zone()
		return time.Duration(seconds) * time.Second
	}
	if !t.Add(offsetAt(t)).Equal(wall) {
		p.clocks.change, p.clocks.other = skipped, wall
		return t
	}
	for _, near := range [...]time.Time{t.Add(-24 * time.Hour), t.Add(24 * time.Hour)} {
		if other := offsetAt(near); other != offsetAt(t) && offsetAt(wall.Add(-other)) == other {
			p.clocks.change, p.clocks.other = repeated, wall.Add(-other)
		}
	}
	return t
}

// resolveClockChange returns the instant that s stands for, given one reading t.
func (p *timeParser) resolveClockChange(s string, t time.Time, line int64) (time.Time, error) {
	first, second := t, t
	switch c := &p.clocks; {
	case c.change == repeated && c.other.Before(t):
		first = c.other
	case c.change == repeated:
		second = c.other
	case c.change == skipped && c.other.Hour() == 0 && !strings.Contains(s, ":") &&
		!strings.Contains(p.opt.TimeFormat, "15"): // a date whose day starts after midnight
		_, first = t.Add(-12 * time.Hour).ZoneBounds()
		second = first
	case c.change == skipped:
		zone := "UTC"
		if _, offset := t.Add(-12 * time.Hour).Zone(); offset != 0 && offset%3600 == 0 {
			zone += fmt.Sprintf(", or Etc/GMT%+d if it stays on standard time", -offset/3600)
		}
		return t, fmt.Errorf("%.60q does not exist in %s, because the clocks go forward; correct it, "+
			"or set %s to the zone of the file's clock, such as %s", s, t.Location(), p.opt.name("Location"), zone)
	}

	switch choice := p.opt.RepeatedHour; {
	case choice == "ordered":
		if t, ok := p.clocks.chooseByOrder(first, second); ok {
			return t, nil
		}
		return t, fmt.Errorf("at %.60q, the order of the rows does not tell the two passes of the "+
			"repeated hour apart; use %s or %s", s,
			p.opt.spell("RepeatedHour", "first"), p.opt.spell("RepeatedHour", "second"))
	case p.clocks.change != repeated || choice == "first":
		return first, nil
	case choice == "second":
		return second, nil
	}
	return t, fmt.Errorf("%.60q occurs twice in %s, because the clocks go back; use %s if the rows "+
		"are sorted by time, or else %s for %s or %s for %s", s, t.Location(),
		p.opt.spell("RepeatedHour", "ordered"), p.opt.spell("RepeatedHour", "first"), formatUTC(first),
		p.opt.spell("RepeatedHour", "second"), formatUTC(second))
}

// chooseByOrder returns the instant that keeps the rows sorted, and whether there is just one. The
// second pass starts where the clock steps back or, if rows do not share times, stands still.
func (c *clockChanges) chooseByOrder(first, second time.Time) (t time.Time, ok bool) {
	isRepeated := c.change == repeated
	t = first
	if first.Before(c.previous) || (first.Equal(c.previous) && !c.hadTie) {
		t = second
	}

	isUnsorted := t.Before(c.previous) && (isRepeated || c.inFirstPass)
	missedStep := c.inFirstPass && !isRepeated && c.hadTie

	c.inFirstPass = isRepeated && t.Equal(first)
	c.hadTie = c.hadTie || t.Equal(c.previous)
	c.previous = t
	return t, !isUnsorted && !missedStep
}
