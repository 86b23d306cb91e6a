package expect

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The comparison of outputs masks every date in the format of package log. Only those that tell the
// time of the run may differ, so the others are compared here. They are read from the notebook,
// since a test that stored them would change with each run in the kernel.

// A logDate is a date in the format of package log, and the line that has it.
type logDate struct{ text, line string }

func findDates(text string) (dates []logDate) {
	for line := range strings.SplitSeq(text, "\n") {
		for _, date := range logTime.FindAllString(line, -1) {
			dates = append(dates, logDate{date, line})
		}
	}
	return dates
}

// isBetween reports whether the date is between two times in some time zone.
func (d logDate) isBetween(start, end time.Time) bool {
	date, err := time.Parse("2006/01/02 15:04:05 ", d.text)
	if err != nil {
		return false
	}

	start = start.Truncate(time.Second)
	for offset := -12 * time.Hour; offset <= 14*time.Hour; offset += 15 * time.Minute {
		if utc := date.Add(-offset); !utc.Before(start) && !utc.After(end) {
			return true
		}
	}
	return false
}

// ChangedDate describes a printed date that is neither saved nor between start and now, or returns
// "".
func (c Comparison) ChangedDate(saved, printed Output, start time.Time) string {
	if c.MustFail {
		printed.Stderr = panicLine.FindString(printed.Stderr)
	}
	saved = saved.apply(render).mask(c.Ignore)
	printed = printed.apply(render).mask(c.Ignore)

	want := findDates(saved.all())
	got := slices.DeleteFunc(findDates(printed.all()), func(d logDate) bool {
		return d.isBetween(start, time.Now())
	})

	// The place of a display among the other lines is not known.
	if c.AnyOrder || slices.ContainsFunc(saved.Displays, logTime.MatchString) {
		byDate := func(a, b logDate) int { return strings.Compare(a.text, b.text) }
		slices.SortStableFunc(want, byDate)
		slices.SortStableFunc(got, byDate)
	}

	for _, date := range got {
		i := slices.IndexFunc(want, func(d logDate) bool { return d.text == date.text })
		if i >= 0 {
			want = want[i+1:]
			continue
		}

		problem := fmt.Sprintf("a date differs from the notebook, or is out of order\n got: %q", date.line)
		if len(want) > 0 {
			problem += fmt.Sprintf("\nwant: %q", want[0].line)
		}
		return problem
	}
	return ""
}
