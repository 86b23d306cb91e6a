package docgen_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/devtools/docgen"
)

var (
	// reference matches "[`Type.Method`](file.go)".
	reference = regexp.MustCompile("\\[`([\\w.]+)`\\]\\(([^)]+\\.go)\\)")
	member    = regexp.MustCompile("`\\w+\\.\\w+`")
)

// Every function, type and field that "Reading the code" names is declared in the file that it links to.
func TestReadingTheCodeNamesRealDeclarations(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(docgen.Dir(), "reading-the-code.md"))
	require.NoError(t, err)
	references := reference.FindAllStringSubmatch(string(page), -1)
	require.Greater(t, len(references), 50)
	for _, m := range references {
		name, file := m[1], m[2]
		declared := declarations(t, filepath.Join(docgen.Dir(), file))
		assert.True(t, declared[name], "%s does not declare %s; update docs/reading-the-code.md", file, name)
	}
	assert.Empty(t, member.FindAllString(reference.ReplaceAllString(string(page), ""), -1), "these names do not link to their file")
}

// declarations returns a file's top-level names, and its methods and struct fields as Type.Name.
func declarations(t *testing.T, path string) map[string]bool {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	names := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			names[receiver(n)+n.Name.Name] = true
			return false
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names[name.Name] = true
			}
		case *ast.TypeSpec:
			names[n.Name.Name] = true
			if s, ok := n.Type.(*ast.StructType); ok {
				for _, field := range s.Fields.List {
					for _, name := range field.Names {
						names[n.Name.Name+"."+name.Name] = true
					}
				}
			}
		}
		return true
	})
	return names
}

// receiver returns a method's receiver type and a dot, or "" for a function.
func receiver(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	of := f.Recv.List[0].Type
	if pointer, ok := of.(*ast.StarExpr); ok {
		of = pointer.X
	}
	if name, ok := of.(*ast.Ident); ok {
		return name.Name + "."
	}
	return "?." // a generic type
}
