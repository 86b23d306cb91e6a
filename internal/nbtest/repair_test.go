package nbtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// outline returns the imports of a program, and its variables and functions with their positions.
func outline(t *testing.T, program string) (items []string) {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "main.go", program, 0)
	require.NoError(t, err, program)

	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.ImportSpec:
			items = append(items, n.Path.Value)
		case *ast.ValueSpec:
			items = append(items, fmt.Sprint(n.Names, " ", fset.Position(n.Pos())))
		case *ast.FuncDecl:
			items = append(items, fmt.Sprint(n.Name, " ", fset.Position(n.Pos())))
		}
	}
	return items
}

// The programs are as GoNB v0.11.5 composes them. notebooks/kernel/kernel_test.py runs the kernel.
func TestRepair(t *testing.T) {
	_, history, err := Build{
		Cell: "import _ \"crypto/md5\"\nvar placed = f(\n1)",
		Program: "package main\n\nimport (\n\t_ \"crypto/md5\"\n)\n\n" +
			"var (\n\tplaced = f(\n1)\n)\n\nfunc main() {}\n",
	}.Repair()
	require.NoError(t, err)

	next := Build{
		Cell: "import _ \"crypto/sha1\"\nvar _ /* once */ =   f(1+1)\nvar paid, err = g()",
		Program: `package main

import (
	_ "crypto/sha1"
)

var (
	_ = f(1 + 1)
	_ = f(1+1)
	paid, err = g()
	placed = f(
1)
)

func main() {}
`,
		History: history,
	}
	for _, next.MayBeReset = range []bool{false, true} {
		program, _, err := next.Repair()
		require.NoError(t, err)
		assert.Equal(t, []string{
			`"crypto/md5"`, `"crypto/sha1"`,
			"[placed] main.go:11:2", "[_] main.go:9:2", "[paid err] main.go:10:2", "main main.go:15:1",
		}, outline(t, program))
	}

	program, _, err := Build{
		Cell:    `import _ "crypto/sha1"`,
		Program: "package main\n\nimport (\n\t_ \"crypto/sha1\"\n)\n\nfunc main() {}\n",
		History: history, MayBeReset: true,
	}.Repair()
	require.NoError(t, err)
	assert.Equal(t, []string{`"crypto/sha1"`, "main main.go:7:1"}, outline(t, program))
}

func TestRepairRefuses(t *testing.T) {
	_, _, err := Build{Cell: "%%\npackages++", Program: "package main\nfunc main() {}"}.Repair()
	assert.ErrorContains(t, err, "drops line 2")

	_, _, err = Build{
		Cell:    "%%\ntemplate.New(``)",
		Program: "package main\nimport \"html/template\"\nfunc main() { template.New(``) }",
	}.Repair()
	assert.ErrorContains(t, err, "import the one that you mean")
}
