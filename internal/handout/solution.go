package handout

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/grading"
	"logbook/internal/ipynb"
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

// A version is a declaration, and the cell that has it.
type version struct {
	*grading.Declaration
	cell int
}

// checkStubs finds what running the checks cannot: an answer in a notebook without a check for it,
// or in code that does not run.
func checkStubs(n *ipynb.Notebook, path string) error {
	var names []string
	kept, removed := map[string][]version{}, map[string][]version{}
	for _, c := range grading.ReadCells(n) {
		for _, d := range c.Declarations {
			name := d.Name()
			if kept[name] == nil && removed[name] == nil {
				names = append(names, name)
			}

			if cell := n.Cells[c.Index]; !isRemoved(cell) {
				kept[name] = append(kept[name], version{d, c.Index})
			} else if cell.HasTag(grading.SolutionTag) {
				removed[name] = append(removed[name], version{d, c.Index})
			}
		}
	}

	var errs []error
	for _, name := range names {
		if cell, problem := stubProblem(kept[name], removed[name]); problem != "" {
			errs = append(errs, fmt.Errorf("%s %s", describeCell(n, path, cell), problem))
		}
	}
	return errors.Join(errs...)
}

// stubProblem compares the versions of one declaration. It returns "" if they are in order.
func stubProblem(kept, removed []version) (cell int, problem string) {
	first := slices.IndexFunc(kept, version.MentionsYourTurn)
	if first < 0 {
		if i := slices.IndexFunc(removed, version.MentionsYourTurn); i >= 0 {
			return removed[i].cell, fmt.Sprintf("has the stub of %s, which students need; "+
				"tag only the cell with the answer %q", removed[i].Name(), grading.SolutionTag)
		}
		return 0, ""
	}

	for i, v := range kept {
		if i > first && !v.MentionsYourTurn() {
			return v.cell, fmt.Sprintf("replaces the stub of %s; tag it %q, or rename what it declares",
				v.Name(), grading.SolutionTag)
		}
		if slices.ContainsFunc(removed, v.quotes) {
			return v.cell, fmt.Sprintf("has the solution of %s; remove that from it", v.Name())
		}
	}
	return 0, ""
}

var layout = regexp.MustCompile(`\s+|//|/\*|\*/|;`)

// quotes reports whether v has the whole body of a solution, perhaps in a comment.
func (v version) quotes(solution version) bool {
	f, ok := solution.Node.(*ast.FuncDecl)
	if !ok || f.Body == nil || len(f.Body.List) == 0 || solution.MentionsYourTurn() {
		return false
	}

	start := len(solution.Text) - int(f.End()-f.Body.Lbrace)
	body := solution.Text[start+1 : len(solution.Text)-1]
	return strings.Contains(layout.ReplaceAllString(v.Doc+v.Text, ""), layout.ReplaceAllString(body, ""))
}

var exerciseCode = regexp.MustCompile(`(?m)\.(YourTurn|Grade|Exercise)\(|^%test\b`)

// hasExercise reports whether a notebook has a stub or a check, or declares a name twice.
func hasExercise(n *ipynb.Notebook) bool {
	seen := map[string]bool{}
	for _, c := range grading.ReadCells(n) {
		if exerciseCode.MatchString(n.Cells[c.Index].Text()) {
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
