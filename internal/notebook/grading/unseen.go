package grading

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/ipynb"
)

// unseenWork returns notes on work for an exercise that the student has handed in, but that was not
// graded. It leaves the mark to the teacher: the better of two attempts need not be the one meant.
func (s *submission) unseenWork(e entry, x *exercise) (notes []string) {
	for _, name := range e.others {
		other, err := s.readSubmission(filepath.Join(e.folder, name))
		if err == nil && other.hasStarted(x) && !other.hasSameCodeAs(s) {
			notes = append(notes, fmt.Sprintf("%s has an answer to %s too, which was not graded", name, x.name))
		}
	}

	for i, c := range s.file.Cells {
		if s.isTeachers(c) {
			continue
		}
		if (c.Type != "code" || !s.hasStarted(x)) && s.quotesAnswer(c.Text(), x) {
			notes = append(notes, fmt.Sprintf("cell %d (%s) has an answer to %s that does not run as code",
				i+1, c.Type, x.name))
		}
		if c.Type == "code" && s.hasStarted(x) && s.hasOwnCommand(c.Text()) {
			notes = append(notes, "graded without the student's own % and ! commands")
		}
	}
	return notes
}

// hasSameCodeAs reports whether another submission has all of the declarations of s.
func (s *submission) hasSameCodeAs(other *submission) bool {
	return !slices.ContainsFunc(s.own.keys, func(key string) bool { return !other.own.has(key, s.own.last(key)) })
}

func (a *Assignment) isTeachers(c ipynb.Cell) bool {
	return slices.ContainsFunc(a.notebook.Cells, func(own ipynb.Cell) bool {
		return own.Type == c.Type && own.Text() == c.Text() && !own.HasTag(SolutionTag)
	})
}

var (
	// quoting matches what makes code a comment, a block in Markdown, or the statements below %%.
	quoting = regexp.MustCompile("(?m)^[ \t>/*`%]+")
	// closure matches the start of a function that is a local variable.
	closure = regexp.MustCompile(`(?m)^(\w+) *:= *func\b`)
)

// quotesAnswer reports whether some text has an answer to an exercise, and not just its signature.
func (s *submission) quotesAnswer(text string, x *exercise) bool {
	var c Cell
	c.addInParts(closure.ReplaceAllString(quoting.ReplaceAllString(text, ""), "func $1"))
	return slices.ContainsFunc(c.Declarations, func(d *Declaration) bool {
		key := d.Keys[0]
		head, _, _ := strings.Cut(d.Text, "\n")
		isWritten := strings.ContainsAny(head, "{=") && !d.MentionsYourTurn() && !s.handout.has(key, d)
		return isWritten && slices.Contains(x.tasks, key)
	})
}

// hasOwnCommand reports whether a cell has a command that the teacher's lack, and that an answer
// may depend on.
func (a *Assignment) hasOwnCommand(text string) bool {
	return slices.ContainsFunc(cells.Split(text).Commands, func(c cells.Command) bool {
		name, _ := c.Magic()
		isGiven := func(own ipynb.Cell) bool { return strings.Contains(own.Text(), c.Text) }
		return !slices.Contains([]string{"%", "main", "exec", "args", "test", "ls"}, name) &&
			!slices.ContainsFunc(a.notebook.Cells, isGiven)
	})
}
