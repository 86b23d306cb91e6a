package grading

import (
	"fmt"
	"maps"
	"slices"

	"logbook/internal/notebook/ipynb"
)

// maxCode limits the code in a submission, and so the work that it causes.
const maxCode = 1 << 20

// A submission is the code of a student's notebook.
type submission struct {
	*Assignment
	cells   []*Cell
	own     *scope
	changed map[string]bool // the variables that the student's own code changes
	removed map[string]bool // the handout's init functions that the student has edited or deleted
}

func (a *Assignment) readSubmission(path string) (*submission, error) {
	n, err := ipynb.Read(path)
	if err != nil {
		return nil, err
	}

	size := 0
	for _, c := range n.Cells {
		if c.HasCode() {
			size += len(c.Source)
		}
	}
	if size > maxCode {
		return nil, fmt.Errorf("%s has %d bytes of code, and may have %d", path, size, maxCode)
	}

	// The student's own statements never run, but the kernel forgets a cell if they do not compile.
	list := ReadCells(n)
	for _, c := range list {
		d := c.mainAsFunction()
		isSame := func(own *Cell) bool { return own.main != nil && own.mainAsFunction().tokens == d.tokens }
		if d != nil && !slices.ContainsFunc(a.cells, isSame) {
			c.Declarations = append(c.Declarations, d)
		}
	}
	return a.newSubmission(list, func(*Cell) bool { return true }), nil
}

func (a *Assignment) newSubmission(list []*Cell, includes func(*Cell) bool) *submission {
	s := &submission{Assignment: a, cells: list, own: newScope(list, includes), changed: map[string]bool{}}
	for key, versions := range s.own.versions {
		for _, d := range versions {
			if d.Node != nil && !a.handout.has(key, d) {
				maps.Copy(s.changed, changedNames(d.Node))
			}
		}
	}

	// A student who lacks the variables too gets them from the handout, and they must be filled.
	s.removed = map[string]bool{}
	for key, uses := range startupUses(separate(a.handout.last)) {
		s.removed[key] = a.handout.last[key].Names == nil && s.own.last[key] == nil &&
			sharesVariable(uses, uses, s.own.last)
	}
	return s
}

// candidates returns the versions of a declaration that the student may have meant, best first.
// A later one beats an earlier one, and any that the student wrote beats the teacher's. A helper
// that is declared again beside the answer to another exercise is meant for that one.
//
// If place is a cell, the nearest version above it is best, as in the kernel.
func (s *submission) candidates(key string, e *excerpt, place int) []*Declaration {
	rank := func(d *Declaration) int {
		switch {
		case place > 0:
			return max(0, d.Cell-place)
		case s.handout.has(key, d):
			return 2
		case !s.answers[key] && s.cells[d.Cell-1].declares(s.answers) && !s.cells[d.Cell-1].declares(e.answers):
			return 1
		}
		return 0
	}

	list := slices.Clone(s.own.versions[key])
	slices.Reverse(list)
	slices.SortStableFunc(list, func(a, b *Declaration) int { return rank(a) - rank(b) })
	if given := s.handout.last[key]; given != nil && !s.removed[key] {
		list = append(list, given)
	}
	return list
}

// hasStarted reports whether the student has changed one of an exercise's tasks.
func (s *submission) hasStarted(e *exercise) bool {
	return slices.ContainsFunc(e.tasks, s.hasChanged)
}

// hasChanged reports whether the student has a version of a declaration that was not handed out.
func (s *submission) hasChanged(key string) bool {
	isNew := func(d *Declaration) bool { return !s.handout.has(key, d) }
	return slices.ContainsFunc(s.own.versions[key], isNew)
}

// hasEdited reports whether the student has changed a declaration that was handed out.
func (s *submission) hasEdited(key string) bool {
	return s.removed[key] || (s.handout.last[key] != nil && s.hasChanged(key))
}

// edits returns what the student has changed of an exercise's visible checks.
func (s *submission) edits(e *exercise) (edits []string) {
	for _, k := range e.checks {
		for _, key := range slices.Sorted(maps.Keys(k.needs)) {
			if s.hasEdited(key) {
				edits = append(edits, "edited "+k.needs[key].describe(key))
			}
		}

		isMissing := func(tokens string) bool { return !s.own.actions[tokens] }
		if !k.isHidden && s.hasStarted(e) && slices.ContainsFunc(k.inputs, isMissing) {
			edits = append(edits, "edited or removed "+k.code())
		}
	}
	return edits
}
