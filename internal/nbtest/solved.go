package nbtest

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/scanner"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"logbook/internal/cells"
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
func (c *cell) isSolution() bool { return slices.Contains(c.saved.Metadata.Tags, "solution") }

// describeStatements returns the runner's list of the statements in the cells' main functions.
func (n *notebook) describeStatements() string {
	var b strings.Builder
	declaredIn := map[string]int{} // the last cell for each name, other than a solution
	for _, c := range n.cells {
		x, err := cells.Split(c.text).Parse()
		if err != nil {
			continue // it is a script, or its own test fails
		}

		for _, d := range x.Declarations(c.number) {
			if !c.isSolution() {
				declaredIn[d.Keys[0]] = c.number
			}
		}
		if x.Main == nil {
			continue
		}

		for i, s := range x.Main.Body.List {
			key := codeWithInputs(x, i)
			checks := gradedChecks(s)
			for _, check := range checks { // a new function under an old name is a new check
				key += fmt.Sprint(" ", declaredIn[types.ExprString(check)])
			}

			fmt.Fprintf(&b, "{cell: %d, first: %d, last: %d, key: \"%.8x\", code: %q, grades: %t},\n",
				c.number, x.Line(s.Pos()), x.Line(s.End()-1), sha256.Sum256([]byte(key)),
				shorten(x.Text(s)), checks != nil)
		}
	}
	return b.String()
}

// gradedChecks returns the arguments of a statement's own calls of lab.Exercise and lab.Grade.
func gradedChecks(s ast.Stmt) (checks []ast.Expr) {
	ast.Inspect(s, func(node ast.Node) bool {
		if call, ok := node.(*ast.CallExpr); ok {
			if name := types.ExprString(call.Fun); name == "lab.Exercise" || name == "lab.Grade" {
				checks = append(checks, call.Args...)
			}
		}
		_, isFunc := node.(*ast.FuncLit)
		return !isFunc
	})
	return checks
}

// codeWithInputs returns the tokens of the ith statement of main, and of the earlier statements
// that have one of the local variables that it depends on.
func codeWithInputs(x *cells.Syntax, i int) string {
	statements := x.Main.Body.List[:i+1]
	var locals []string
	for _, s := range statements {
		locals = append(locals, declaredBy(s)...)
	}

	code := tokens(x.Text(statements[i]))
	needed := cells.Uses(statements[i])
	for _, s := range slices.Backward(statements[:i]) {
		uses := cells.Uses(s)
		isInput := func(name string) bool { return name != "_" && needed[name] && uses[name] }
		if slices.ContainsFunc(locals, isInput) {
			code += tokens(x.Text(s))
			maps.Copy(needed, uses)
		}
	}
	return code
}

// declaredBy returns the variables and constants that a statement adds to its block.
func declaredBy(s ast.Stmt) (names []string) {
	switch s := s.(type) {
	case *ast.AssignStmt:
		for _, target := range s.Lhs {
			if s.Tok == token.DEFINE {
				names = append(names, types.ExprString(target))
			}
		}
	case *ast.DeclStmt:
		for node := range ast.Preorder(s) {
			if spec, ok := node.(*ast.ValueSpec); ok {
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

// tokens returns code without what depends on its layout or its comments.
func tokens(code string) string {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)

	var b strings.Builder
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return b.String()
		}
		if kind != token.SEMICOLON && kind != token.COMMA {
			fmt.Fprintln(&b, kind, text)
		}
	}
}

// shorten returns the start of some code, on one line.
func shorten(code string) string {
	const limit = 80
	line := []rune(strings.Join(strings.Fields(code), " "))
	if len(line) > limit {
		return string(line[:limit]) + "…"
	}
	return string(line)
}
