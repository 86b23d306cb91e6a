package nbtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/cells"
)

// runsAtInit reports whether d is an init function, or an initializer that may have an effect.
func runsAtInit(d *cells.Declaration) bool {
	return d.IsInit() || (d.Value != nil && mayHaveEffect(d.Value))
}

// mayHaveEffect reports whether evaluating e could do more than yield a value.
func mayHaveEffect(e ast.Expr) (may bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			_, isConversion := types.Universe.Lookup(name).(*types.TypeName)
			may = may || (!isConversion && !slices.Contains([]string{"make", "new", "len", "[]byte", "errors.New"}, name))
		case *ast.IndexExpr, *ast.SliceExpr, *ast.TypeAssertExpr:
			may = true
		case *ast.UnaryExpr:
			may = may || n.Op == token.ARROW
		case *ast.BinaryExpr:
			_, isLiteral := n.Y.(*ast.BasicLit)
			may = may || ((n.Op == token.QUO || n.Op == token.REM) && !isLiteral)
		}
		return true
	})
	return may
}

var testingName = regexp.MustCompile(`^(Test|Benchmark|Example|Fuzz)($|\P{Ll})`)

// isForTesting reports whether go test takes d for a test, a benchmark, an example or a fuzz target.
func isForTesting(d *cells.Declaration) bool {
	return d.Kind == token.FUNC && d.Receiver == "" && d.Keys[0] != "TestMain" &&
		testingName.MatchString(d.Keys[0])
}

func isTest(d *cells.Declaration) bool {
	return isForTesting(d) && strings.HasPrefix(d.Keys[0], "Test") && testParameter(d) != ""
}

// testParameter returns the name of a function's only parameter if that is a *testing.T, or "".
func testParameter(d *cells.Declaration) string {
	f, ok := d.Node.(*ast.FuncDecl)
	if !ok || f.Recv != nil || f.Body == nil || f.Type.Params.NumFields() != 1 {
		return ""
	}

	switch parameter := f.Type.Params.List[0]; {
	case types.ExprString(parameter.Type) != "*testing.T":
		return ""
	case parameter.Names == nil:
		return "_"
	default:
		return parameter.Names[0].Name
	}
}

// cutBody splits the text of a function after the brace that opens its body.
func cutBody(d *cells.Declaration) (head, body string) {
	f := d.Node.(*ast.FuncDecl)
	start := len(d.Text) - int(f.End()-f.Body.Lbrace) + 1
	return d.Text[:start], d.Text[start:]
}
