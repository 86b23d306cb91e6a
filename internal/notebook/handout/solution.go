package handout

import (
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
	if errs != nil {
		return errors.Join(errs...)
	}

	for _, name := range names {
		cell, problem := findQuotation(n, kept[name], removed[name])
		if removed[name] == nil && kept[name] != nil {
			cell, problem = findSolutionHelper(n, kept[name][0], removed)
		}
		if problem != "" {
			errs = append(errs, fmt.Errorf("%s %s", describeCell(n, path, cell), problem))
		}
	}
	return errors.Join(errs...)
}

// findQuotation looks for the solution of a stub anywhere in the copy, also in prose and comments. A
// body of one statement can be there by chance, so it counts only with its signature.
func findQuotation(n *ipynb.Notebook, kept, removed []version) (cell int, problem string) {
	if !slices.ContainsFunc(kept, version.MentionsYourTurn) {
		return 0, ""
	}

	for _, solution := range removed {
		body, statements := solution.body()
		if statements == 0 {
			continue
		}
		if statements == 1 {
			body = layout.ReplaceAllString(solution.Text, "")
		}
		for i, c := range n.Cells {
			if !isRemoved(c) && strings.Contains(layout.ReplaceAllString(c.Text(), ""), body) {
				return i, fmt.Sprintf("has the solution of %s; remove that from it", solution.Name())
			}
		}
	}
	return 0, ""
}

// findSolutionHelper reports a function that a solution calls, and that students are not told about.
func findSolutionHelper(n *ipynb.Notebook, v version, removed map[string][]version) (cell int, problem string) {
	if v.Kind != token.FUNC || v.Receiver != "" || strings.Contains(n.Cells[v.cell].Text(), "YourTurn") {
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
		if slices.ContainsFunc(removed[name], func(s version) bool { return s.Uses[v.Name()] }) {
			return v.cell, fmt.Sprintf("has %s, which only the solution of %s uses; tag it %q, "+
				"or name it in the task if students may use it", v.Name(), name, grading.SolutionTag)
		}
	}
	return 0, ""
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
	body, statements := solution.body()
	return statements > 0 && strings.Contains(layout.ReplaceAllString(v.Doc+v.Text, ""), body)
}

// body returns a function's body without its layout. It has no statements if v is a stub.
func (v version) body() (text string, statements int) {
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
