package nbtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"

	"logbook/internal/notebook/cells"
)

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
