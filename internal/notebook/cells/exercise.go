package cells

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// MentionsYourTurn reports whether some code uses lab.YourTurn, under any name of the package.
func MentionsYourTurn(uses map[string]bool) bool { return uses[".YourTurn"] || uses["YourTurn"] }

// IsStub reports whether d is a function that ends in a panic with lab.YourTurn. A check may also
// panic like that, but only under a condition.
func (d *Declaration) IsStub() bool {
	f, ok := d.Node.(*ast.FuncDecl)
	return ok && f.Body != nil && slices.ContainsFunc(f.Body.List, func(s ast.Stmt) bool {
		_, isCall := s.(*ast.ExprStmt)
		uses := Uses(s)
		return isCall && uses["panic"] && MentionsYourTurn(uses)
	})
}

// Grades reports whether some code uses lab.Grade or lab.Exercise, under any name that imports give
// the package.
func Grades(uses map[string]bool, imports []Import) bool {
	return slices.ContainsFunc(gradingFunctions(imports), func(name string) bool { return uses[name] })
}

// GradedChecks returns the arguments of the calls of lab.Grade and lab.Exercise that a statement
// makes itself, and not in a function literal.
func GradedChecks(s ast.Stmt, imports []Import) (checks []ast.Expr) {
	functions := gradingFunctions(imports)
	ast.Inspect(s, func(node ast.Node) bool {
		call, ok := node.(*ast.CallExpr)
		if ok && slices.Contains(functions, types.ExprString(call.Fun)) {
			checks = append(checks, call.Args...)
		}
		_, isFunc := node.(*ast.FuncLit)
		return !isFunc
	})
	return checks
}

// gradingFunctions returns the ways to write lab.Grade and lab.Exercise. The plain ones need no
// import, since the kernel adds it.
func gradingFunctions(imports []Import) []string {
	names := []string{"lab.Grade", "lab.Exercise"}
	for _, i := range imports {
		if strings.HasSuffix(i.Path, "/engine/lab") { // the module may have been renamed
			names = append(names, i.Qualify("Grade"), i.Qualify("Exercise"))
		}
	}
	return names
}

// Qualify returns how code writes a member of the imported package.
func (i Import) Qualify(member string) string {
	return strings.TrimPrefix(i.Identifier()+".", "..") + member // a dot import needs no prefix
}
