package runner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"logbook/internal/notebook/nbtest/expect"
)

// A statement is a statement in the main function of a cell. Any of them may grade, through
// a function of the notebook or of a package.
type statement struct {
	cell, first, last int    // first and last are lines
	key               string // the same for statements that check the same thing
	code              string // shortened
	grades            bool   // it calls lab.Exercise or lab.Grade itself
}

// An exercise is a graded statement of a cell, with its verdict.
type exercise struct {
	Grade
	key, code string
	cell      int
}

var position = regexp.MustCompile(`#cell(\d+):(\d+)$`)

// statementOf returns the statement from which an exercise was graded while a cell ran. If that is
// not in a main function, it is known only by its place.
func (n *notebook) statementOf(g Grade, running int) statement {
	for _, caller := range slices.Backward(g.Callers) {
		match := position.FindStringSubmatch(caller)
		if match == nil {
			continue
		}

		cell, _ := strconv.Atoi(match[1])
		line, _ := strconv.Atoi(match[2])
		for _, s := range n.statements {
			if s.cell == cell && s.first <= line && line <= s.last {
				return s
			}
		}
		return statement{key: caller, code: fmt.Sprintf("the check in cell %d, line %d", cell, line)}
	}
	return statement{key: fmt.Sprint("cell ", running), code: "a check in another program or package"}
}

// exercisesOf returns the exercises of a cell, given its result.
func (n *notebook) exercisesOf(cell int, r *result) (exercises []exercise) {
	counts := map[string]int{}
	add := func(s statement, g Grade) {
		counts[s.key]++ // a loop or a function may grade several exercises
		code := s.code
		if counts[s.key] > 1 {
			code += fmt.Sprintf(" (check %d)", counts[s.key])
		}
		exercises = append(exercises, exercise{g, fmt.Sprint(s.key, "/", counts[s.key]), code, cell})
	}

	graded := map[statement]bool{}
	for _, g := range r.grades {
		s := n.statementOf(g, cell)
		graded[s] = true
		add(s, g)
	}

	for _, s := range n.statements {
		switch {
		case s.cell != cell || !s.grades || graded[s]:
		case r.err != nil:
			add(s, Grade{Verdict: expect.Failing, Reason: "the cell failed before its check"})
		default:
			add(s, Grade{Verdict: expect.NotStarted, Reason: "its check did not run"})
		}
	}
	return exercises
}

// checkSolved runs all cells, and fails unless there are exercises, and each passed the last time
// that it was graded.
func (k *kernel) checkSolved(t *testing.T) {
	t.Helper()
	if k.isStartedByItself() {
		t.Skipf("%s: a cell of this notebook started its test again", k.name)
	}
	k.runThrough(t, k.cells[len(k.cells)-1])

	var exercises []exercise
	for _, c := range k.cells {
		for _, e := range k.exercisesOf(c.number, k.results[c]) {
			i := slices.IndexFunc(exercises, func(other exercise) bool { return other.key == e.key })
			if i < 0 {
				exercises = append(exercises, e)
			} else {
				exercises[i] = e
			}
		}
	}
	if exercises == nil {
		t.Fatalf("%s has no exercise: no cell called lab.Exercise or lab.Grade; "+
			"to compare its outputs instead, regenerate its test with --solved=false", k.name)
	}

	var list strings.Builder
	passed := 0
	for _, e := range exercises {
		fmt.Fprintf(&list, "\n%-11s  cell %d: %s", strings.ToLower(e.Verdict), e.cell, e.code)
		if e.Verdict == expect.Passed {
			passed++
		} else {
			fmt.Fprintf(&list, "\n  %s", e.Reason)
		}
	}

	t.Logf("%s: %d of %d exercises solved%s", k.name, passed, len(exercises), &list)
	if passed < len(exercises) {
		t.Fail()
	}
}
