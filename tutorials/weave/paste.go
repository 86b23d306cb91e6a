package main

import (
	"fmt"
	"regexp"
	"slices"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/weave/cell"
)

// unsolved matches what a cell prints if it does not get a solution.
var unsolved = regexp.MustCompile(`(?m)^ *(NOT STARTED|FAILING|FAIL|STOPPED|--- FAIL|--- SKIP)\b.*`)

// paste does in the kernel what a reader does who is stuck: it pastes each solution as it is printed.
// At the first cell that a solution belongs to, it tries a new cell, and then the place of the stub.
// Every later cell runs with the solutions.
func (o *options) paste(l *lesson) error {
	solutions, err := l.solutions()
	if err != nil || solutions == nil {
		return err
	}
	solved, err := l.solvedCells()
	if err != nil {
		return err
	}

	n := l.weaveNotebook(nil)
	n.Cells = nil
	sources := map[string]codeCell{} // of the cells that must succeed, by ID
	add := func(c codeCell, text string, isSolved bool) {
		id := fmt.Sprint("pasted-", len(n.Cells))
		n.Cells = append(n.Cells, ipynb.Cell{Type: "code", ID: id, Source: ipynb.Text(text)})
		if isSolved {
			sources[id] = c
		}
	}

	hasPasted := false
	for _, c := range l.cells() {
		at := slices.IndexFunc(solutions, func(s solution) bool { return s.pasteInto(l, c.text) != c.text })
		if at < 0 {
			add(c, c.text, hasPasted)
			continue
		}

		add(c, c.text, false)
		if c.grades() {
			add(c, solutions[at].text, true)
			add(c, c.text, false)
		} else {
			add(codeCell{block: solutions[at].block}, solutions[at].text, true)
		}
		add(c, solutions[at].pasteInto(l, c.text), true)
		hasPasted = true
	}

	ran, err := o.runNotebook(l, n)
	if err != nil {
		return err
	}
	for _, result := range ran.Cells {
		c, isSolved := sources[result.ID]
		if problem := pasteProblem(c, result, solved); isSolved && problem != "" {
			return fmt.Errorf("%s: with the solution pasted, %s:\n%s",
				l.position(c.block), problem, textOf(result.Outputs))
		}
	}
	fmt.Println("pasted the solution of", l.name)
	return nil
}

// pasteProblem returns what is wrong with the output of a cell that has the solutions, or "".
func pasteProblem(c codeCell, result ipynb.Cell, solved []solvedCell) string {
	for _, out := range result.Outputs {
		if out.Type == "error" {
			return "the cell fails with " + out.ErrorText
		}
	}

	got := textOf(result.Outputs)
	want := ""
	if c.grades() {
		want = "PASSED"
	}
	if i := slices.IndexFunc(solved, func(s solvedCell) bool { return s.run+1 == c.number }); i >= 0 {
		want = solved[i].want
	}
	if line, isMissing := cell.MissingLine(want, got); isMissing {
		return fmt.Sprintf("the cell does not print %q", line)
	}

	// A cell may also run a wrong answer, for comparison, but no placeholder.
	if line := unsolved.FindString(got); line != "" && want == "" {
		return fmt.Sprintf("the cell prints %q", line)
	}
	return ""
}
