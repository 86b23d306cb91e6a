package checkout_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/checkout"
)

// The statement before the condition of an if or switch declares variables, or assigns one that the condition tests.
func TestConditionsHideNoSideEffects(t *testing.T) {
	names, err := checkout.Files("../..")
	require.NoError(t, err)

	fset := token.NewFileSet()
	for _, name := range names {
		if filepath.Ext(name) != ".go" || filepath.Dir(name) == "notebooks" {
			continue
		}
		file, err := parser.ParseFile(fset, filepath.Join("../..", name), nil, parser.SkipObjectResolution)
		require.NoError(t, err)

		for node := range ast.Preorder(file) {
			if hidesSideEffect(node) {
				t.Errorf("%s: move the statement before the semicolon to its own line", fset.Position(node.Pos()))
			}
		}
	}
}

func TestHidesSideEffect(t *testing.T) {
	for statement, want := range map[string]bool{
		"if s.Host = v; len(v) > 0 {}":     true,
		"if n++; done {}":                  true,
		"if delete(m, k); len(m) == 0 {}":  true,
		"switch seen = true; { case ok: }": true,
		"if n, err = f(); err != nil {}":   false,
		"if cerr := f(); err == nil {}":    false,
		"switch n = f(); { case n > 0: }":  false,
	} {
		function, err := parser.ParseExpr("func() {" + statement + "}")
		require.NoError(t, err)
		assert.Equal(t, want, hidesSideEffect(function.(*ast.FuncLit).Body.List[0]), statement)
	}
}

func hidesSideEffect(node ast.Node) bool {
	var first ast.Stmt
	var conditions []ast.Expr
	switch s := node.(type) {
	case *ast.IfStmt:
		first, conditions = s.Init, []ast.Expr{s.Cond}
	case *ast.SwitchStmt:
		first = s.Init
		if s.Tag != nil {
			conditions = append(conditions, s.Tag)
		}
		for _, clause := range s.Body.List {
			conditions = append(conditions, clause.(*ast.CaseClause).List...)
		}
	}
	assignment, ok := first.(*ast.AssignStmt)
	if !ok {
		return first != nil
	}
	tested := map[string]bool{}
	for _, condition := range conditions {
		for part := range ast.Preorder(condition) {
			if e, ok := part.(ast.Expr); ok {
				tested[types.ExprString(e)] = true
			}
		}
	}
	return assignment.Tok != token.DEFINE && !slices.ContainsFunc(assignment.Lhs, func(e ast.Expr) bool { return tested[types.ExprString(e)] })
}
