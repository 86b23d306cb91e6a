package nbtest

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"

	"golang.org/x/tools/imports"
)

// FixImports returns the imports that some declarations need: those of the given ones that they use, and those that the
// kernel would add. Like the kernel it uses goimports, which looks for packages from the working directory.
func FixImports(given []cells.Import, declarations string) ([]cells.Import, error) {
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
	return cells.Imports(file), nil
}

// ImportBlock returns one import declaration, with the standard library first.
func ImportBlock(list []cells.Import) string {
	var standard, others []string
	for _, i := range list {
		spec := i.String()
		if isStandard(i) {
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

func isStandard(i cells.Import) bool {
	first, _, _ := strings.Cut(i.Path, "/")
	return !strings.Contains(first, ".") && !isLogbook(i)
}

func isLogbook(i cells.Import) bool { return strings.HasPrefix(i.Path, ModulePath()+"/") }

// ModulePath returns the path of Logbook's module: "logbook", unless it was renamed.
func ModulePath() string {
	return strings.TrimSuffix(reflect.TypeFor[Result]().PkgPath(), "/internal/notebook/nbtest")
}
