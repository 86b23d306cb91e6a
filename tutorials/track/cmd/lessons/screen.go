package main

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"logbook/tutorials/internal/course"
	"logbook/tutorials/track"
)

// screen returns what make learn shows, without its keys. The verdict is at the end, where it stays
// in sight if the rest does not fit.
func (l *learner) screen(width int) string {
	if l.view == listView {
		return strings.TrimRight(l.list()+"\n"+l.note, "\n")
	}

	e := l.current
	parts := []string{fmt.Sprintf("Exercise %s: %s\nread  %s\nedit  %s", e.Number, e.task.Title, e.Page, e.File)}
	if e == l.exercises[0] && !e.IsEdited && !e.isSolved() && e.verdict.State != track.Failing {
		parts = append(parts, "New here? First take the ten-minute tour: tutorials/00-tour/README.md")
	}
	if l.view == solutionView {
		return parts[0] + "\n\n" + strings.ReplaceAll(e.task.Solution, "\t", "    ")
	}

	parts = append(parts, e.task.Text)
	for i, hint := range e.task.Hints[:e.hints] {
		parts = append(parts, fmt.Sprintf("Hint %d of %d: %s", i+1, len(e.task.Hints), hint))
	}
	if l.note != "" {
		parts = append(parts, l.note)
	}

	verdict := e.verdict.Output
	if e.isStale {
		verdict = "Grading... A first build can take a minute. An endless loop is stopped after 30 seconds, " +
			"or when you save again."
	}
	return course.Wrap(strings.Join(append(parts, verdict), "\n\n"), width)
}

// frame returns the screen and its keys for a terminal, and says if the top will be out of sight.
func (l *learner) frame(width, height int) string {
	screen, prompt := l.screen(min(width, 100))+"\n", "\n"+l.prompt()
	rows := 0
	for line := range strings.SplitSeq(screen+prompt, "\n") {
		rows += 1 + max(0, utf8.RuneCountInString(line)-1)/width
	}
	if rows > height {
		screen += "(This does not fit, so scroll up for the rest.)"
	}
	return screen + prompt
}

// list returns the state of each exercise, in two columns.
func (l *learner) list() string {
	rows := make([]string, (len(l.exercises)+1)/2)
	solved, bound := 0, ""
	for i, e := range l.exercises {
		mark, state := " ", "-"
		if e == l.current {
			mark = ">"
		}

		switch {
		case e.isSolved():
			state = "passed"
			solved++
		case e.isStale:
			state, bound = "grading", "at least "
		case e.verdict.State == track.Failing:
			state = "failing"
		}
		rows[i%len(rows)] += fmt.Sprintf("%s %s %-25.25s %-8s", mark, e.Number, e.Title, state)
	}
	return fmt.Sprintf("You have solved %s%d of %d exercises. Those after 11 are extras.\n\n%s\n",
		bound, solved, len(l.exercises), strings.Join(rows, "\n"))
}

// prompt returns the line below the screen.
func (l *learner) prompt() string {
	switch l.view {
	case listView:
		return "Type a number and Enter to choose an exercise, or only Enter to go back: " + l.typed
	case askingView:
		return "Show the solution? (y/n) "
	case solutionView:
		return "Paste it over your function and save, or press Enter to go back. "
	}
	return "Save the file to grade it.  h hint  s solution  e run in the engine\n" +
		"l list and choose  n next  b back  r grade again  q quit "
}
