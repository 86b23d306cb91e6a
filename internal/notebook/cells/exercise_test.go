package cells_test

import (
	"go/types"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/cells"
)

func TestIsStub(t *testing.T) {
	for code, want := range map[string]bool{
		"func f() { panic(lab.YourTurn(`a`)) }":           true,
		"func (T) f() { g(); panic(l.YourTurn(`a`)) }":    true,
		"func f() { panic(YourTurn(`a`)) }":               true,
		"func f() { if n { panic(lab.YourTurn(`a`)) } }":  false,
		"func f() { panic(1) /* lab.YourTurn(`a`) */ }":   false,
		"func f() { fmt.Println(`panic(lab.YourTurn(`) }": false,
	} {
		x, err := cells.Split(code).Parse()
		require.NoError(t, err)
		assert.Equal(t, want, x.Declarations(1)[0].IsStub(), code)
	}
}

func TestGradedChecks(t *testing.T) {
	const lab = ` "example.org/logbook/engine/lab"`
	for _, c := range []struct {
		imports, code, checks string
		grades                bool
	}{
		{"()", "lab.Grade(a); lab.Exercise(b)", "a b", true},
		{"l" + lab, "for range 2 { l.Grade(a) }", "a", true},
		{"." + lab, "Exercise(a)", "a", true},
		{lab, "f := func() { lab.Grade(a) }", "", true},
		{`l "example.org/school"`, "l.Grade(a)", "", false},
		{"." + lab, "student.Grade(a) // lab.Grade(b)", "", false},
	} {
		x, err := cells.Split("import " + c.imports + "\n%%\n" + c.code).Parse()
		require.NoError(t, err)
		imports := cells.Imports(x.File)

		var checks []string
		for _, check := range cells.GradedChecks(x.Main.Body, imports) {
			checks = append(checks, types.ExprString(check))
		}
		assert.Equal(t, c.checks, strings.Join(checks, " "), c.code)
		assert.Equal(t, c.grades, cells.Grades(cells.Uses(x.Main), imports), c.code)
	}
}
