package quantity

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// timeLayouts extends RFC 3339 with optional seconds and zone offsets such as +0100.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z0700"}

// Time parses a timestamp with a zone, kcat's s@MILLISECONDS, "now", or a duration before now, such as 90m or 7d.
func Time(s string, now time.Time) (time.Time, bool) {
	text := strings.TrimSuffix(strings.ToUpper(strings.TrimSpace(s)), " UTC")
	if text != strings.ToUpper(strings.TrimSpace(s)) {
		text += "Z"
	}
	if text == "NOW" {
		return now, true
	}
	text = strings.Replace(strings.Replace(text, " +", "+", 1), " -", "-", 1)
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil {
			return at, true
		}
	}
	if ms, ok := strings.CutPrefix(s, "s@"); ok {
		n, err := strconv.ParseInt(ms, 10, 64)
		return time.UnixMilli(n), err == nil && n >= 0
	}
	long := strings.TrimSpace(s)
	if n := len(long) - len(" ago"); n > 0 && strings.EqualFold(long[n:], " ago") {
		long = long[:n]
	}
	ago, err := Duration(long)
	return now.Add(-ago), err == nil && ago > 0
}

var localTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?$`)

// AddUTCZone adds the UTC zone to a date or time that has none: "2024-01-31" becomes "2024-01-31T00:00Z". It returns ""
// for any other input.
func AddUTCZone(s string) string {
	part := localTime.FindStringSubmatch(strings.TrimSpace(s))
	if part == nil {
		return ""
	}
	if part[2] == "" {
		part[2] = "00:00"
	}
	return part[1] + "T" + part[2] + "Z"
}
