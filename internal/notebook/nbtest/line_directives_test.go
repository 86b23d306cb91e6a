package nbtest

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/format"
	"go/parser"
	"go/token"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// In these bodies, at(n) is in line n of its cell.
func TestFormatKeepingLines(t *testing.T) {
	for name, body := range map[string]string{
		"one-line if":   "if x { at(1) }\nif y { at(2) } else { at(2) }\nat(3)",
		"semicolons":    "at(1); at(1);; at(1)\nat(2)",
		"blank lines":   "at(1)\n\n\n\nat(5)\n\n\nat(8)",
		"cancelled out": "if x { at(1) }\n\n\n\nat(5)",
		"switch":        "switch { case x: at(1); default: at(1) }\nat(2)",
		"select":        "select {\ncase <-c: at(2)\ndefault: at(3)\n}\nat(5)",
		"label":         "again: for { at(1); continue again }\nat(2)",
		"closure":       "go func() { for { at(1) } }()\nat(2)",
		"struct":        "type p struct{ a int; b int }\nat(2)",
		"comments":      "if x { at(1) } // a\n// b\n/* c\n*/\nat(5)",
		"raw string":    "if x { at(1) }\ns := `\n\n\n`\nat(6)",
		"two cells":     "if x { at(1) }\n//line ../n.ipynb#cell2:7\nat(7)\nif x { at(8) }\nat(9)",
		"no example":    "}\nfunc Examples() {\nif x { at(3) }\nat(4)",
	} {
		source := "package main\nfunc main() {\n//line ../n.ipynb#cell1:1\n" + body + "\n}\n"
		got, err := formatKeepingLines([]byte(source))
		require.NoError(t, err, name)

		again, err := format.Source(got)
		require.NoError(t, err, name)
		assert.Equal(t, string(again), string(got), "%s: gofmt changes nothing", name)

		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "", got, 0)
		require.NoError(t, err, name)

		calls := 0
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) == 1 {
				want := call.Args[0].(*ast.BasicLit).Value
				assert.Equal(t, want, fmt.Sprint(fset.Position(call.Pos()).Line), "%s:\n%s", name, got)
				calls++
			}
		}
		assert.Equal(t, strings.Count(body, "at("), calls, name)
	}
}

func TestFormatKeepingLinesAddsNoNeedlessDirective(t *testing.T) {
	for name, code := range map[string]string{
		"formatted":      "//line ../n.ipynb#cell1:2\nif x {\n\ta()\n}\n\nb()",
		"not indented":   "//line ../n.ipynb#cell1:2\nif x {\na( 1 )\n}\nb()",
		"outside a cell": "if x { a() }\nb()",
	} {
		source := []byte("package main\nfunc main() {\n" + code + "\n}\n")
		want, err := format.Source(source)
		require.NoError(t, err, name)

		got, err := formatKeepingLines(source)
		require.NoError(t, err, name)
		assert.Equal(t, string(want), string(got), name)
	}
}

// go test runs an example only if its last comment gives the output.
func TestFormatKeepingLinesKeepsExampleOutput(t *testing.T) {
	for _, name := range []string{"Example", "Example_suffix", "ExampleLog_Append"} {
		for _, body := range []string{
			"if x { a() }\nb()\n// Output: 4",
			"a()\n// Output: 4\nif x { b() }",
			"// Output: 4\nfor range 1 { a() }",
			"// Unordered output: 4\na(); b()",
			"a()\n// Output: 4\n\n\n\ndefer func() { if x { b() } }()",
		} {
			source := "package main\n//line ../n.ipynb#cell1:1\nfunc " + name + "() {\n" + body + "\n}\n"
			got, err := formatKeepingLines([]byte(source))
			require.NoError(t, err)

			file, err := parser.ParseFile(token.NewFileSet(), "", got, parser.ParseComments)
			require.NoError(t, err)
			examples := doc.Examples(file)
			require.Len(t, examples, 1)
			assert.Equal(t, "4\n", examples[0].Output, "%s", got)
		}
	}
}
