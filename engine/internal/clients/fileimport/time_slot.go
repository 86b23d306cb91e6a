package fileimport

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// timeSlot is a pair of clocks such as 09:00-10:00, which could also be a clock and an offset.
type timeSlot struct {
	start, end int    // minutes since midnight
	dash       string // what is between the clocks
	text       string // the timestamp without the dash and the second clock
}

// findSlot returns the slot in a timestamp or a layout. A clock with seconds starts none.
func findSlot(s string) (slot timeSlot, ok bool) {
	from := strings.IndexByte(s, ':') + len(":04")
	if from <= len(":04") || from >= len(s) || s[from] == ':' {
		return slot, false
	}

	rest := strings.TrimPrefix(s[from:], " ")
	dash, size := utf8.DecodeRuneInString(rest)
	rest = strings.TrimPrefix(rest[size:], " ")
	if plainRune(dash) != '-' {
		return slot, false
	}

	var end int
	to := countDigits(rest)
	switch {
	case startsWithClock(rest) && to+len(":04") <= len(rest):
		to += len(":04")
		end = endingClock(rest[:to])
	case to == len(rest) && (to == 1 || to == 2): // as in 09:00-10
		end = endingClock(rest + ":00")
	default:
		return slot, false
	}

	return timeSlot{
		start: endingClock(s[:from]),
		end:   end,
		dash:  s[from : len(s)-len(rest)],
		text:  s[:from] + rest[to:],
	}, true
}

// endingClock returns the minutes since midnight of the clock with which s ends.
func endingClock(s string) (minutes int) {
	for i, weight := range [...]int{1, 10, 0, 60, 600} {
		if at := len(s) - 1 - i; at >= 0 && isDigit(s[at]) {
			minutes += weight * int(s[at]-'0')
		}
	}
	return minutes
}

// isPlausible reports whether the clocks could be the ends of a slot: the second is later, or ends
// a night shift, or follows noon on a 12-hour clock.
func (s timeSlot) isPlausible() bool {
	const day = 24 * 60
	if s.dash == " -" {
		return false
	}
	return s.end >= s.start || s.end+day-s.start <= 8*60 || (s.start/60 == 12 && s.end <= 2*60)
}

// mayBeOffset reports whether some time zone is that far west of Greenwich.
func (s timeSlot) mayBeOffset() bool {
	halfHours := []int{2*60 + 30, 3*60 + 30, 4*60 + 30, 9*60 + 30}
	return s.end <= 12*60 && (s.end%60 == 0 || slices.Contains(halfHours, s.end))
}

// slotLayout is how a layout asks for the start of a slot. Package time would read its end.
const slotLayout = "15:04-15:04"

// isSlotLayout reports whether a layout has slotLayout, with any dash.
func isSlotLayout(layout string) (slot timeSlot, ok bool) {
	slot, ok = findSlot(layout)
	return slot, ok && slot.end == endingClock(slotLayout)
}

// parseLayout parses s with Options.TimeFormat.
func (p *timeParser) parseLayout(s string) (time.Time, error) {
	layout := p.opt.TimeFormat
	if start, ok := isSlotLayout(layout); ok {
		layout = start.text
		if slot, ok := findSlot(s); ok {
			s = slot.text
		}
	}
	return p.parseText(s, []string{layout}, &p.last)
}

// checkSlot returns an error if s, which has been read as a time with an offset, is more likely a
// slot: no zone has that offset, or every row could be a slot and the offsets vary.
func (p *timeParser) checkSlot(s string, line int64) error {
	slot, ok := findSlot(s)
	first := p.firstSlot
	switch {
	case ok && !slot.mayBeOffset() && slot.dash != " -":
	case p.hasOffsets || !ok || !slot.isPlausible():
		p.hasOffsets = true
		return nil
	case first.text == "":
		p.firstSlot = slot
		p.opt.notef("line %d: %.60q is read as a time with an offset; if it is a time slot, set %s "+
			"to a layout with %s", line, s, p.opt.name("TimeFormat"), slotLayout)
		return nil
	case slot.end == first.end:
		return nil
	case slot.start == first.start && (slot.start == 0 || slot.start > slot.end):
		return nil // the same time on each day, in summer and in winter
	}
	return fmt.Errorf("%.60q looks like a time slot, and not a time with an offset; set %s to %s",
		s, p.opt.name("TimeFormat"), suggestLayouts(s, p.first))
}

// slotLayouts is like fittingLayouts, for the start of a slot.
func slotLayouts(slot timeSlot, earlier string) []string {
	if before, ok := findSlot(earlier); ok {
		earlier = before.text
	}

	found := fittingLayouts(slot.text, earlier)
	for i, layout := range found {
		found[i] = strings.Replace(layout, ":04", ":04-15:04", 1) + " for the start of a slot"
	}
	return found
}
