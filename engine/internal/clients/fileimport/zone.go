package fileimport

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Package time reads an unknown zone abbreviation as UTC, and ignores the offset in GMT+2. So a zone's name is cut from
// the text and from the layout before parsing, and applied here.

// zoneName matches an IANA name, or an abbreviation with an optional offset: EST, GMT+2, or MST-07:00 in a layout.
var zoneName = regexp.MustCompile(`[ \[(]*(` +
	`(?:Africa|America|Antarctica|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc|US)/[\w/+-]+|` +
	`(?:(?i:UTC|GMT)|[A-Z]{1,4}T\b|ChST|MSK|WIB|WITA)(?:[-+][01]?\d(?::?\d\d)?)?` +
	`)(?: \([A-Za-z ]+\))?[\])]?`)

// notZone matches the names of days and months that look like zone abbreviations.
var notZone = regexp.MustCompile(`^(SAT|OCT|SEPT|UGUST)\b`)

// cutZone removes a zone's name from a timestamp or a layout.
func cutZone(s string) (rest, zone string) {
	if !hasWord(s) {
		return s, ""
	}
	for _, m := range zoneName.FindAllStringSubmatchIndex(s, -1) {
		if zone := s[m[2]:m[3]]; !notZone.MatchString(zone) {
			return strings.TrimSpace(s[:m[0]] + s[m[1]:]), zone
		}
	}
	return s, ""
}

// offsetText matches an offset, and the name that Go prints for a zone without an abbreviation.
var offsetText = regexp.MustCompile(`^([-+](?:0\d|1[0-4])(?::?[0-5]\d)?)(?: [-+]\d+)?$`)

// readZone returns the argument of inZone for a text that holds nothing but a zone. An offset
// overrides a name beside it.
func readZone(text string) (zone string, ok bool) {
	if strings.EqualFold(text, "Z") {
		return "UTC", true
	}

	if strings.Contains(text, "/") && text == strings.ToUpper(text) {
		text = initials.ReplaceAllStringFunc(strings.ToLower(text), strings.ToUpper)
	}
	for _, spelling := range [...]string{text, strings.ToUpper(text)} {
		rest, name := cutZone(spelling)
		if rest == "" {
			return name, true
		}
		if m := offsetText.FindStringSubmatch(rest); m != nil {
			return m[1], true
		}
	}
	return "", false
}

// initials matches the capitals of most names that Oracle writes like AMERICA/NEW_YORK.
var initials = regexp.MustCompile(`^us/.|(^|[^a-z])[a-z]`)

var literalOffset = regexp.MustCompile(`(:04|:05|[.,][09]+)( ?)[-+]\d\d(:?)\d\d$`)

// withOffsetField replaces an offset that was copied into a layout, such as +01:00, with the field for an offset. Package
// time would take its digits for literal text, or for a month.
func withOffsetField(layout string) string {
	if _, ok := isSlotLayout(layout); ok {
		return layout
	}
	return literalOffset.ReplaceAllString(layout, "${1}${2}-07${3}00")
}

// hasWord reports whether s has two letters in a row. Most timestamps do not, and skip the slower search for a zone.
func hasWord(s string) bool {
	for i := 1; i < len(s); i++ {
		if isLetter(s[i-1]) && isLetter(s[i]) {
			return true
		}
	}
	return false
}

var zoneOffset = regexp.MustCompile(`^(?:(?i:UTC|GMT|UT)|[A-Za-z]*([-+])([01]?\d):?(\d\d)?)$`)

// inZone returns the instant at which the clocks of the named zone show the same time as wall does in UTC.
func (p *timeParser) inZone(wall time.Time, zone string) (time.Time, error) {
	in := func(l *time.Location) time.Time { return atWallClock(wall, l) }
	if m := zoneOffset.FindStringSubmatch(zone); m != nil {
		hours, _ := strconv.Atoi(m[1] + m[2])
		minutes, _ := strconv.Atoi(m[1] + m[3])
		return in(time.FixedZone("", hours*3600+minutes*60)), nil
	}
	if strings.Contains(zone, "/") {
		if p.named == nil || p.named.String() != zone {
			l, err := time.LoadLocation(zone)
			if err != nil {
				return wall, err
			}
			p.named = l
		}
		return p.inLocation(wall, p.named), nil
	}
	l := p.opt.Location
	if l == nil {
		return wall, fmt.Errorf("the abbreviation %s can mean several time zones; set %s to one that uses it, "+
			"such as America/New_York for EST, or write offsets such as -05:00",
			zone, p.opt.name("Location"))
	}
	if name, _ := in(l).Zone(); name == zone {
		return in(l), nil
	} else if len(zone) == 2 && len(name) == 3 && name[0] == zone[0] { // ET is EST or EDT
		return p.inLocation(wall, l), nil
	}
	const layout = "2006-01-02 15:04:05.999999999 "
	if t, err := time.ParseInLocation(layout+"MST", wall.Format(layout)+zone, l); err == nil && t.Location() == l {
		return t, nil
	}
	return wall, fmt.Errorf("the time zone %s does not use the abbreviation %s; set %s to one that does, or write offsets such as -05:00",
		l, zone, p.opt.name("Location"))
}

// atWallClock returns an instant at which the clocks of a location show the same time as wall does.
func atWallClock(wall time.Time, l *time.Location) time.Time {
	return time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), wall.Second(), wall.Nanosecond(), l)
}
