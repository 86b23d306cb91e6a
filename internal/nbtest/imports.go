package nbtest

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/imports"
)

// An Import is an import declaration. Name is empty unless the declaration has one.
type Import struct{ Name, Path string }

// Imports returns the imports of a file.
func Imports(file *ast.File) []Import {
	var list []Import
	for _, spec := range file.Imports {
		var i Import
		i.Path, _ = strconv.Unquote(spec.Path.Value) // the parser has checked it
		if spec.Name != nil {
			i.Name = spec.Name.Name
		}
		list = append(list, i)
	}
	return list
}

var (
	majorVersion = regexp.MustCompile(`/v\d+$`)
	leadingWord  = regexp.MustCompile(`^\w*`)
)

// identifier returns the name that the import declares. Where the path would mislead, FixImports has set Name.
func (i Import) identifier() string {
	if i.Name != "" {
		return i.Name
	}
	return leadingWord.FindString(strings.TrimPrefix(path.Base(majorVersion.ReplaceAllString(i.Path, "")), "go-"))
}

var lastWord = regexp.MustCompile(`\w*$`)

// key returns the name under which the kernel remembers the import.
func (i Import) key() string {
	if i.Name == "." {
		return ".~" + i.Path
	}
	return cmp.Or(i.Name, lastWord.FindString(i.Path))
}

// packageMembers returns the members that some declarations select from the package of that name.
// Like goimports, it does not count those of a variable.
func packageMembers(declarations, name string) (members []string) {
	file, _ := parser.ParseFile(token.NewFileSet(), "", packageClause+declarations, 0)
	for n := range ast.Preorder(file) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		if x, ok := selector.X.(*ast.Ident); ok && x.Name == name && x.Obj == nil {
			members = append(members, selector.Sel.Name)
		}
	}
	return members
}

// FixImports returns the imports that some declarations need: those of the given ones that they use, and those that the
// kernel would add. Like the kernel it uses goimports, which looks for packages from the working directory.
func FixImports(given []Import, declarations string) ([]Import, error) {
	// The directory does not exist, so that no other file affects the choice.
	name := filepath.Join(os.TempDir(), "gonb_cell", "main.go")
	src, err := imports.Process(name, []byte("package main\n"+ImportBlock(given)+declarations), nil)
	if err != nil {
		return nil, fmt.Errorf("adding the missing imports: %w", err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, src, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}
	return Imports(file), nil
}

// ImportBlock returns one import declaration, with the standard library first.
func ImportBlock(list []Import) string {
	var standard, others []string
	for _, i := range list {
		spec := strings.TrimSpace(i.Name + " " + strconv.Quote(i.Path))
		if i.isStandard() {
			standard = append(standard, spec)
		} else {
			others = append(others, spec)
		}
	}
	if len(list) == 0 {
		return ""
	}
	sorted := func(specs []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(specs))), "\n")
	}
	return "import (\n" + strings.TrimSpace(sorted(standard)+"\n\n"+sorted(others)) + "\n)\n\n"
}

func (i Import) isStandard() bool {
	first, _, _ := strings.Cut(i.Path, "/")
	return !strings.Contains(first, ".") && !i.isLogbook()
}

func (i Import) isLogbook() bool { return strings.HasPrefix(i.Path, ModulePath()+"/") }

// ModulePath returns the path of Logbook's module: "logbook", unless it was renamed.
func ModulePath() string {
	return strings.TrimSuffix(reflect.TypeFor[Import]().PkgPath(), "/internal/nbtest")
}
