package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/weave/cell"
)

const (
	solvedBegin = "<details>\n<summary>Output with the solution</summary>"
	solvedEnd   = "<!-- /solved -->"
)

// A solvedCell is a cell that calls the reader's function, changed to call the solution instead.
type solvedCell struct {
	change
	generated int // the number of generated lines below the directive
}

// solvedCells returns the cells that have a solved directive below them.
func (l *lesson) solvedCells() ([]solvedCell, error) {
	solutions, err := l.solutions()
	if err != nil {
		return nil, err
	}

	var out []solvedCell
	for _, d := range l.directives("solved") {
		s, err := parseSolved(d, l.cells(), solutionNames(solutions))
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", l.file, d.line, err)
		}
		out = append(out, s)
	}
	return out, nil
}

func parseSolved(d directive, cells []codeCell, names []string) (solvedCell, error) {
	s := solvedCell{line: d.line, cells: cells, run: -1}
	if strings.TrimSpace(d.args) != "" {
		return s, errors.New("the directive solved takes no arguments")
	}

	for i, c := range cells {
		if c.line < d.line {
			s.run = i
		}
	}
	if s.run < 0 || withAnswers(cells[s.run].text, names) == cells[s.run].text {
		return s, errors.New("the cell above uses no function that has a solution")
	}
	cells[s.run].text = withAnswers(cells[s.run].text, names)

	text := strings.Join(d.after, "\n")
	if !strings.HasPrefix(text, solvedBegin) {
		return s, nil // a new directive has no text yet
	}
	s.generated = slices.Index(d.after, solvedEnd) + 1
	result := resultBlock.FindStringSubmatch(text)
	if s.generated == 0 || result == nil {
		return s, fmt.Errorf("the output needs a block tagged text, and then %s", solvedEnd)
	}
	s.want = result[1]
	return s, nil
}

// solvedExercises returns the cells of the stubs, changed to grade the solutions instead.
func (l *lesson) solvedExercises(names []string) (list []change) {
	for i, c := range l.cells() {
		if c.isStub() && c.grades() {
			solved := change{line: c.line, cells: l.cells(), run: i, want: "PASSED"}
			solved.cells[i].text = "%%\n" + withAnswers(c.mainText(), names)
			list = append(list, solved)
		}
	}
	return list
}

func solvedID(i int) string { return fmt.Sprint("solved-", i) }

// appendSolved adds the solutions and the solved cells to a notebook that is about to be executed.
func (l *lesson) appendSolved(n *ipynb.Notebook) error {
	solved, err := l.solvedCells()
	if err != nil || len(solved) == 0 {
		return err
	}

	add := func(id, text string) {
		n.Cells = append(n.Cells, ipynb.Cell{Type: "code", ID: id, Source: ipynb.Text(text)})
	}
	for i, b := range l.answers() {
		add(fmt.Sprint("solution-", i), b.text)
	}
	for i, s := range solved {
		add(solvedID(i), l.cells()[s.run].text)
	}
	return nil
}

// writeSolved stores the outputs of the solved cells in the source, and returns the updated lesson.
func (o *options) writeSolved(l *lesson, results map[string]ipynb.Cell) (*lesson, error) {
	solved, err := l.solvedCells()
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(filepath.Join(o.root, l.file))
	if err != nil {
		return nil, err
	}

	lines := strings.Split(string(data), "\n")
	for i, s := range slices.Backward(solved) { // in reverse, so that earlier line numbers stay valid
		outputs := results[solvedID(i)].Outputs
		failed := slices.ContainsFunc(outputs, func(x ipynb.Output) bool { return x.Type == "error" })
		got := trimCommonTail(s.cells[s.run].want, textOf(outputs))
		if failed || got == "" {
			return nil, fmt.Errorf("%s:%d: with the solution, the cell fails or prints nothing new:\n%s",
				l.file, s.line, textOf(outputs))
		}

		diff := cell.Diff(s.want, got)
		if diff == "" {
			continue
		}
		if s.generated > 0 && !o.accept {
			return nil, l.outputError(s.line, diff, got)
		}
		lines = slices.Replace(lines, s.line, s.line+s.generated,
			solvedBegin, "", fence+"text", got, fence, "", "</details>", "", solvedEnd)
	}

	if err := o.write(l.file, []byte(strings.Join(lines, "\n"))); err != nil {
		return nil, err
	}
	return readLesson(o.root, l.name)
}

// trimCommonTail removes the last lines of solved as far as they repeat those of unsolved. They
// come from the wrong answer that a cell runs for comparison, and are already on the page.
func trimCommonTail(unsolved, solved string) string {
	lines := strings.Split(solved, "\n")
	for _, want := range slices.Backward(strings.Split(unsolved, "\n")) {
		if len(lines) == 0 || !matches(want, lines[len(lines)-1]) {
			break
		}
		lines = lines[:len(lines)-1]
	}
	return strings.Join(lines, "\n")
}
