package fileimport

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// fittingLayouts returns the quoted layouts that fit s, and also fit earlier unless that is empty.
func fittingLayouts(s, earlier string) (found []string) {
	suffix := ""
	if slot, ok := findSlot(s); ok && !slot.mayBeOffset() {
		return slotLayouts(slot, earlier)
	} else if ok && slot.isPlausible() {
		found, suffix = slotLayouts(slot, earlier), " for an offset"
	}

	text, zone := cutZone(s)
	add := func(candidates []string, label string) {
		_, layout, ok := parseAny(text, zone != "", candidates, new(string))
		if ok && fitsLayout(layout, s) && (earlier == "" || fitsLayout(layout, earlier)) {
			found = append(found, strconv.Quote(layout)+label+suffix)
		}
	}

	for _, o := range allOrders {
		add(slices.Concat(orderLayouts[o], namedLayouts[o]), " ("+o.String()+")")
	}
	add(slices.Concat(layouts, compactLayouts), "")
	return found
}

// fitsLayout reports whether a layout gives s a plausible time. That excludes the year 1701 for the
// Unix time 1701011512.
func fitsLayout(layout, s string) bool {
	text, _ := cutZone(s)
	t, err := time.Parse(layout, text)
	return err == nil && isStorable(t) && (t.Year() >= 1900 || unitName(s) == "")
}

// unitName returns the TimeFormat that makes s a plausible Unix time, or "".
func unitName(s string) string {
	f, _ := strconv.ParseFloat(s, 64)
	for name, unit := range epochUnits {
		if isNumber(s) && unit == detectUnit(f) {
			return name
		}
	}
	return ""
}

// suggestLayouts returns advice that names the layouts that fit s and an earlier timestamp, if any.
func suggestLayouts(s, earlier string) string {
	found := fittingLayouts(s, earlier)
	if _, isSlot := findSlot(s); isSlot && len(found) == 0 {
		return "a Go layout, which writes the slot 2006-01-02 " + slotLayout + " as the file would"
	}
	if len(found) == 0 {
		return "a Go layout, which writes the time 2006-01-02 15:04:05 as the file would"
	}
	return "the Go layout " + strings.Join(found, " or ")
}

// detectDate returns the date of a timestamp that is not a number and needs no TimeFormat, or "".
func detectDate(s string) string {
	if d, ok := scanNamedDate(s); ok {
		wall, exists := d.wall()
		if _, isZone := readZone(d.zone); exists && isZone {
			return wall.Format("2 January 2006")
		}
	}

	text, zone := cutZone(s)
	t, _, ok := parseAny(text, zone != "", layouts, new(string))
	if !ok {
		return ""
	}
	return t.Format("2 January 2006")
}

// formatAdvice says what to do about a timestamp that cannot be read. first is the input's first
// timestamp, if that could be read: a new TimeFormat has to fit both.
func formatAdvice(s, first string, opt *Options) string {
	option := opt.name("TimeFormat")
	fits := len(fittingLayouts(s, first)) > 0
	number, _ := strconv.ParseFloat(s, 64)

	switch {
	case !fits && opt.TimeFormat != "" && detectDate(s) != "" && detectDate(cmp.Or(first, s)) != "":
		return fmt.Sprintf("fix it, or omit %s if it means %s", option, detectDate(s))
	case isNumber(s) && unitName(first) != "" && opt.TimeFormat == "":
		return fmt.Sprintf("fix it, or set %s to %s if it is a Unix time", option, unitName(first))
	case first != "" && fits:
		return fmt.Sprintf("fix it or, if all rows are like it, set %s to %s",
			option, suggestLayouts(s, first))
	case first != "" && len(fittingLayouts(s, "")) > 1:
		return "no layout fits every row, so write the dates like 2024-01-31"
	case first != "":
		return fmt.Sprintf("write a valid time like the first timestamp, %.60q", first)
	case unitName(s) != "":
		return fmt.Sprintf("fix it, or set %s to %s, or to %s if it is a Unix time",
			option, suggestLayouts(s, first), unitName(s))
	case isNumber(s) && (!fits || len(s) == len("2006")): // a count can look like a year
		advice := fmt.Sprintf("set %s to s, ms, us or ns since 1970, or to %s",
			option, suggestLayouts(s, first))
		if 10_000 <= number && number < 100_000 {
			return "if it is a spreadsheet's day number, export the column as dates; otherwise " + advice
		}
		return advice
	case fits:
		return fmt.Sprintf("set %s to %s", option, suggestLayouts(s, first))
	}
	return fmt.Sprintf("fix it or, if it has a year, set %s to %s", option, suggestLayouts(s, first))
}

var endsInOffset = regexp.MustCompile(`(Z|:[\d.,]+ ?[-+][\d:]+)$`)

// rereadAdvice says how else to read s, whose reading t is implausible. It may return "".
func rereadAdvice(s string, t time.Time, opt *Options) string {
	_, isUnit := epochUnits[opt.TimeFormat]
	if isUnit || (opt.TimeFormat == "" && isNumber(s)) {
		if len(fittingLayouts(s, "")) > 0 || (!isUnit && time.Until(t) > 0) {
			return "set " + opt.name("TimeFormat") + " to " + suggestLayouts(s, "")
		}
		if name := unitName(s); isUnit && name != "" && name != opt.TimeFormat {
			return "set " + opt.name("TimeFormat") + " to " + name
		}
		return ""
	}

	const maxZoneOffset = 14 * time.Hour
	_, zone := cutZone(s)
	named, _ := scanNamedDate(s)
	isLocal := zone == "" && named.zone == "" && !endsInOffset.MatchString(s)
	switch ahead := time.Until(t); {
	case isLocal && ahead > 0 && ahead <= maxZoneOffset:
		return "give local times their zone with " + opt.name("Location")
	case t.Year() > time.Now().Year()+1 && !strings.Contains(s, strconv.Itoa(t.Year())):
		return "write the year with four digits"
	}
	return ""
}

// maxTimeObject limits the JSON that findTime searches, in bytes.
const maxTimeObject = 4 << 10

// nanoseconds matches the name of a fraction, whose value can look like Unix seconds.
var nanoseconds = regexp.MustCompile(`(?i)nano|nsec|^ns$`)

// findTime returns the path of the first time inside the JSON value at path, or "".
func findTime(value []byte, path string) string {
	if len(value) > maxTimeObject {
		return ""
	}
	if value[0] != '{' {
		s := string(valueText(value))
		if detectDate(s) != "" || unitName(s) != "" || datePrefix.MatchString(s) {
			return path
		}
		return ""
	}

	for name, field := range objectFields(value) {
		if nanoseconds.Match(name) {
			continue
		}
		if found := findTime(field, path+"."+string(name)); found != "" {
			return found
		}
	}
	return ""
}
