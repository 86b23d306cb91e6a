package runner

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The comparison of outputs masks every date in the format of package log. Only those that tell the
// time of the run may differ, so the others are compared here. They are read from the notebook,
// since a test that stored them would change with each run in the kernel.

// A notebookDate is a date in the format of package log, and the line that has it.
type notebookDate struct{ text, line string }

func notebookDates(text string) (dates []notebookDate) {
	for line := range strings.SplitSeq(text, "\n") {
		for _, date := range notebookLogTime.FindAllString(line, -1) {
			dates = append(dates, notebookDate{date, line})
		}
	}
	return dates
}

// isBetween reports whether the date is between two times in some time zone.
func (d notebookDate) isBetween(start, end time.Time) bool {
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

// changedDate describes a printed date that is neither saved nor between start and now, or returns
// "".
func (c *notebookCell) changedDate(saved, printed NotebookOutput, start time.Time) string {
	if c.mustFail {
		printed.Stderr = notebookPanic.FindString(printed.Stderr)
	}
	saved = saved.apply(notebookRender).mask(c.ignore)
	printed = printed.apply(notebookRender).mask(c.ignore)

	want := notebookDates(saved.all())
	got := slices.DeleteFunc(notebookDates(printed.all()), func(d notebookDate) bool {
		return d.isBetween(start, time.Now())
	})

	// The place of a display among the other lines is not known.
	if c.anyOrder || slices.ContainsFunc(saved.Displays, notebookLogTime.MatchString) {
		byDate := func(a, b notebookDate) int { return strings.Compare(a.text, b.text) }
		slices.SortStableFunc(want, byDate)
		slices.SortStableFunc(got, byDate)
	}

	for _, date := range got {
		i := slices.IndexFunc(want, func(d notebookDate) bool { return d.text == date.text })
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
