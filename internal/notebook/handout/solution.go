package handout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/grading"
	"logbook/internal/notebook/ipynb"
)

// prove returns an error unless a notebook's copy has all of its exercises, and none is solved.
func prove(ctx context.Context, n *ipynb.Notebook, path string) error {
	if err := errors.Join(checkMarks(n, path), checkStubs(n, path)); err != nil {
		return err
	}

	assignment, err := grading.Load(path)
	if err != nil {
		return err
	}
	return assignment.CheckHandout(ctx)
}

// checkStubs finds what running the checks cannot: an answer in a notebook without a check for it,
// or in code that does not run.
func checkStubs(n *ipynb.Notebook, path string) error {
	var names []string
	kept, removed := map[string][]*grading.Declaration{}, map[string][]*grading.Declaration{}
	for _, c := range grading.ReadCells(n) {
		for _, d := range c.Declarations {
			name := d.Name()
			if kept[name] == nil && removed[name] == nil {
				names = append(names, name)
			}

			if !isRemoved(c.Cell) {
				kept[name] = append(kept[name], d)
			} else if c.HasTag(grading.SolutionTag) {
				removed[name] = append(removed[name], d)
			}
		}
	}

	describe := func(cell int, problem string) error {
		if problem == "" {
			return nil
		}
		return fmt.Errorf("%s %s", describeCell(n, path, cell), problem)
	}
	return cmp.Or(
		checkEach(names, func(name string) error { return describe(stubProblem(kept[name], removed[name])) }),
		checkEach(names, func(name string) error {
			if removed[name] == nil && kept[name] != nil {
				return describe(findSolutionHelper(n, kept[name][0], removed))
			}
			return describe(findQuotation(n, kept[name], removed[name]))
		}))
}

// findQuotation looks for the solution of a stub anywhere in the copy, also in prose and comments. A
// body of one statement can be there by chance, so it counts only with its signature.
func findQuotation(n *ipynb.Notebook, kept, removed []*grading.Declaration) (cell int, problem string) {
	if !slices.ContainsFunc(kept, (*grading.Declaration).MentionsYourTurn) {
		return 0, ""
	}

	for _, solution := range removed {
		body, statements := bodyOf(solution)
		if statements == 0 {
			continue
		}
		if statements == 1 {
			body = layout.ReplaceAllString(solution.Text, "")
		}
		for i, c := range n.Cells {
			if !isRemoved(c) && strings.Contains(layout.ReplaceAllString(c.Text(), ""), body) {
				return i + 1, fmt.Sprintf("has the solution of %s; remove that from it", solution.Name())
			}
		}
	}
	return 0, ""
}

// findSolutionHelper reports a function that a solution calls, and that students are not told about.
func findSolutionHelper(n *ipynb.Notebook, v *grading.Declaration, removed map[string][]*grading.Declaration) (cell int, problem string) {
	if v.Kind != token.FUNC || v.Receiver != "" || strings.Contains(n.Cells[v.Cell-1].Text(), "YourTurn") {
		return 0, ""
	}

	word := regexp.MustCompile(`\b` + regexp.QuoteMeta(v.Name()) + `\b`)
	mentions := -len(word.FindAllString(v.Text, -1))
	for _, c := range n.Cells {
		if !isRemoved(c) {
			mentions += len(word.FindAllString(c.Text(), -1))
		}
	}
	if mentions > len(word.FindAllString(v.Doc, -1)) {
		return 0, ""
	}

	for _, name := range slices.Sorted(maps.Keys(removed)) {
		if slices.ContainsFunc(removed[name], func(s *grading.Declaration) bool { return s.Uses[v.Name()] }) {
			return v.Cell, fmt.Sprintf("has %s, which only the solution of %s uses; tag it %q, "+
				"or name it in the task if students may use it", v.Name(), name, grading.SolutionTag)
		}
	}
	return 0, ""
}

// stubProblem compares the versions of one declaration. It returns "" if they are in order.
func stubProblem(kept, removed []*grading.Declaration) (cell int, problem string) {
	first := slices.IndexFunc(kept, (*grading.Declaration).MentionsYourTurn)
	if first < 0 {
		if i := slices.IndexFunc(removed, (*grading.Declaration).MentionsYourTurn); i >= 0 {
			return removed[i].Cell, fmt.Sprintf("has the stub of %s, which students need; "+
				"tag only the cell with the answer %q", removed[i].Name(), grading.SolutionTag)
		}
		return 0, ""
	}

	for i, v := range kept {
		if i > first && !v.MentionsYourTurn() {
			return v.Cell, fmt.Sprintf("replaces the stub of %s; tag it %q, or rename what it declares",
				v.Name(), grading.SolutionTag)
		}
		quotes := func(solution *grading.Declaration) bool { // perhaps in a comment
			body, statements := bodyOf(solution)
			return statements > 0 && strings.Contains(layout.ReplaceAllString(v.Doc+v.Text, ""), body)
		}
		if slices.ContainsFunc(removed, quotes) {
			return v.Cell, fmt.Sprintf("has the solution of %s; remove that from it", v.Name())
		}
	}
	return 0, ""
}

var layout = regexp.MustCompile(`\s+|//|/\*|\*/|;`)

// bodyOf returns a function's body without its layout. It has no statements if v is a stub.
func bodyOf(v *grading.Declaration) (text string, statements int) {
	f, ok := v.Node.(*ast.FuncDecl)
	if !ok || f.Body == nil || v.MentionsYourTurn() {
		return "", 0
	}

	start := len(v.Text) - int(f.End()-f.Body.Lbrace)
	return layout.ReplaceAllString(v.Text[start+1:len(v.Text)-1], ""), len(f.Body.List)
}

var exerciseCode = regexp.MustCompile(`(?m)\.(YourTurn|Grade|Exercise)\(|^%test\b`)

// hasExercise reports whether a notebook has a stub or a check, or declares a name twice.
func hasExercise(n *ipynb.Notebook) bool {
	seen := map[string]bool{}
	for _, c := range grading.ReadCells(n) {
		if c.HasCode() && exerciseCode.MatchString(c.Text()) {
			return true
		}
		for _, d := range c.Declarations {
			if seen[d.Name()] && !d.IsInit() {
				return true
			}
			seen[d.Name()] = true
		}
	}
	return false
}
