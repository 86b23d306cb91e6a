package nbtest

import (
	"crypto/sha256"
	"fmt"
	"go/types"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// A teacher's notebook grades an exercise twice: with the stub, and again with the solution. Only
// the last verdict counts, so a solved test must know which checks are the same. It takes those
// that have the same code.

const (
	// solvedMark is in the header of a test of the kind Solved.
	solvedMark = "// Generated with --solved: it passes only if every exercise does.\n\n"
	solvedTest = "TestNotebookSolved"
)

// isSolution reports whether a cell is left out of a student's copy.
func (c *cell) isSolution() bool {
	return slices.ContainsFunc(c.saved.Metadata.Tags, func(tag string) bool {
		return strings.EqualFold(strings.TrimSpace(tag), "solution")
	})
}

// describeStatements returns the runner's list of the statements in the cells' main functions.
func (n *notebook) describeStatements() string {
	var b strings.Builder
	meanings := map[string]string{} // the last code for each name, other than an answer
	stubs := map[string]bool{}
	var imports []cells.Import
	for _, c := range n.cells {
		x, err := cells.Split(c.text).Parse()
		if err != nil {
			continue // it is a script, or its own test fails
		}

		imports = append(imports, cells.Imports(x.File)...)
		for _, d := range x.Declarations(c.number) {
			if key := d.Keys[0]; !c.isSolution() && !stubs[key] {
				meanings[key] = Tokens(d.Text)
				stubs[key] = d.IsStub()
			}
		}
		if x.Main == nil {
			continue
		}

		for i, s := range x.Main.Body.List {
			var key strings.Builder
			for _, input := range WithInputs(x.Main.Body.List[:i+1]) {
				key.WriteString(Tokens(x.Text(input)))
			}
			checks := cells.GradedChecks(s, imports)
			for _, check := range checks { // a new function under an old name is a new check
				key.WriteString(meanings[types.ExprString(check)])
			}

			fmt.Fprintf(&b, "{cell: %d, first: %d, last: %d, key: \"%.8x\", code: %q, grades: %t},\n",
				c.number, x.Line(s.Pos()), x.Line(s.End()-1), sha256.Sum256([]byte(key.String())),
				Shorten(x.Text(s)), checks != nil)
		}
	}
	return b.String()
}
