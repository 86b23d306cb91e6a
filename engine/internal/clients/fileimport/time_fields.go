package fileimport

import (
	"fmt"
	"regexp"
	"strings"
)

// midnight matches the clock that spreadsheets and databases add to a column of dates.
var midnight = regexp.MustCompile(`[ T](0?0:00(:00(\.0+)?)?|12:00(:00)? AM)$`)

// timeText returns the timestamp of a JSON object. fields is Options.Time: one name or, if no field
// has that name, several with commas between them, whose values are joined with spaces.
func timeText(object []byte, fields string) (string, error) {
	if !strings.Contains(fields, ",") || findField(object, fields) != nil {
		text, err := fieldText(object, fields)
		return strings.TrimSpace(string(text)), err
	}

	parts := strings.Split(fields, ",")
	for i, name := range parts {
		text, err := fieldText(object, strings.TrimSpace(name))
		if err != nil {
			return "", err
		}
		if parts[i] = strings.TrimSpace(string(text)); parts[i] == "" {
			return "", fmt.Errorf("the field %q is empty, so the timestamp is incomplete; fill it in", name)
		}
	}

	if startsWithClock(parts[0]) {
		parts[0], parts[1] = parts[1], parts[0]
	}
	if strings.Contains(parts[0], ":") {
		parts[0] = midnight.ReplaceAllString(parts[0], "")
	}
	return strings.Join(parts, " "), nil
}

func startsWithClock(s string) bool {
	n := countDigits(s)
	return (n == 1 || n == 2) && strings.HasPrefix(s[n:], ":")
}

// explainTime corrects the advice in err if the time is elsewhere, so that no format would help.
func (r *Reader) explainTime(object []byte, err error) error {
	value := findField(object, r.opt.Time)
	isFirst := value != nil && r.times.first == ""

	if isFirst && startsWithClock(string(valueText(value))) && detectDate(string(valueText(value))) == "" {
		for name, field := range objectFields(object) {
			if s := string(valueText(field)); valueKind(s) == "<date>" {
				return fmt.Errorf("%.40s has no date; use %s to join it to the date %.40q",
					value, r.opt.spell("Time", string(name)+","+r.opt.Time), s)
			}
		}
	}

	if isFirst && value[0] == '{' {
		if path := findTime(value, r.opt.Time); path != "" {
			return fmt.Errorf("it is an object; use %s if that holds the whole time and its zone, and "+
				"otherwise name the date and the clock, with a comma between", r.opt.spell("Time", path))
		}
	}
	return err
}
