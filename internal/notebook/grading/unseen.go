package grading

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/spelling"
)

// unseenWork returns notes on work for an exercise that the student has handed in, but that was not
// graded. It leaves the mark to the teacher: the better of two attempts need not be the one meant.
func (s *submission) unseenWork(e entry, x *exercise) (notes []string) {
	for _, name := range e.others {
		other, err := s.readSubmission(filepath.Join(e.folder, name))
		isNew := func(key string) bool { return !s.own.has(key, other.own.last[key]) }
		if err == nil && other.hasStarted(x) && slices.ContainsFunc(other.own.keys, isNew) {
			notes = append(notes, fmt.Sprintf("%s has an answer to %s too, which was not graded", name, x.name))
		}
	}

	for _, c := range s.cells {
		isSame := func(own *Cell) bool { return own.Type == c.Type && own.Text() == c.Text() && !own.isSolution }
		if slices.ContainsFunc(s.Assignment.cells, isSame) {
			continue
		}
		if (c.Type != "code" || !s.hasStarted(x)) && s.quotesAnswer(c.Text(), x) {
			notes = append(notes, fmt.Sprintf("cell %d (%s) has an answer to %s that does not run as code",
				c.number, c.Type, x.name))
		}
	}

	for _, task := range x.tasks {
		for _, key := range s.own.keys {
			isSimilar := spelling.Distance(strings.ToLower(key), strings.ToLower(task)) <= min(2, (len(task)-1)/2)
			if isSimilar && s.handout.last[key] == nil && !s.hasChanged(task) {
				notes = append(notes, fmt.Sprintf("cell %d has %s, which may be meant as %s",
					s.own.last[key].Cell, displayName(key), displayName(task)))
			}
		}
	}
	return notes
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
