package apicompat_test

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"

	"logbook/internal/notebook/nbtest"
	"logbook/internal/testcache"
)

const root = "../../../.."

// goAPI holds compiled packages, by import path.
//
// A Go name is written as engine/record, engine/record.Record or engine/record.Record.Key. It omits
// the module's path, which "make module" changes.
type goAPI map[string]*types.Package

var module = nbtest.ModulePath() + "/"

// loadGoAPI loads the packages that match the patterns from the build cache.
func loadGoAPI(t *testing.T, patterns ...string) goAPI {
	testcache.DependOn("go.mod", "go.sum", "engine", "internal", "testdata/streams", "tutorials")
	config := &packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: root}
	loaded, err := packages.Load(config, patterns...)
	require.NoError(t, err)

	api := goAPI{}
	for _, p := range loaded {
		if len(p.Errors) == 0 {
			api[p.PkgPath] = p.Types
		} else {
			t.Errorf("cannot load %s: %v", p.PkgPath, p.Errors[0])
		}
	}
	return api
}

// Import implements types.Importer.
func (api goAPI) Import(path string) (*types.Package, error) {
	if pkg := api[path]; pkg != nil {
		return pkg, nil
	}
	return nil, fmt.Errorf("package %s is not loaded", path)
}

// has reports whether a program can use the name.
func (api goAPI) has(name string) bool {
	parts := strings.Split(name, ".")
	pkg := api[module+parts[0]]
	if pkg == nil || len(parts) == 1 {
		return pkg != nil
	}

	object := pkg.Scope().Lookup(parts[1])
	if object == nil || len(parts) == 2 {
		return object != nil
	}
	return member(object.Type(), parts[2]) != nil
}

// member returns an exported field or method, which may be promoted, or nil.
func member(of types.Type, name string) types.Object {
	object, _, _ := types.LookupFieldOrMethod(of, true, nil, name)
	return object
}

// isPublic reports whether pkg is one of ours that users can import.
func isPublic(pkg *types.Package) bool {
	if pkg == nil {
		return false
	}
	path, ours := strings.CutPrefix(pkg.Path(), module)

	// Only the generated tests of the lessons import weave's packages.
	return ours && !strings.Contains(path+"/", "/internal/") && !strings.Contains(path, "/weave/")
}

// A nameSet collects Go names.
type nameSet map[string]bool

// add adds a package-level object and the given members of it, if users can refer to it.
func (s nameSet) add(object types.Object, members ...string) bool {
	pkg := object.Pkg()
	if !isPublic(pkg) || !object.Exported() || object.Parent() != pkg.Scope() {
		return false
	}

	path := strings.TrimPrefix(pkg.Path(), module)
	s[path] = true
	s[path+"."+object.Name()] = true
	for _, name := range members {
		s[path+"."+object.Name()+"."+name] = true
	}
	return true
}

// addMember adds a field or method under the first public type through which it is reached, so
// that it may later move between that type and those that it embeds.
func (s nameSet) addMember(of types.Type, name string) {
	if !token.IsExported(name) {
		return
	}

	switch t := of.(type) {
	case *types.Pointer:
		s.addMember(t.Elem(), name)
	case *types.Alias:
		if !s.add(t.Obj(), name) {
			s.addMember(t.Rhs(), name)
		}
	case *types.Named:
		if !s.add(t.Obj(), name) {
			s.addMember(t.Underlying(), name)
		}
	case *types.Struct:
		if _, index, _ := types.LookupFieldOrMethod(t, true, nil, name); len(index) > 1 {
			s.addMember(t.Field(index[0]).Type(), name)
		}
	}
}

// addUses adds the names that the files of one package use.
func (s nameSet) addUses(fset *token.FileSet, files []*ast.File, from types.Importer) error {
	info := &types.Info{
		Types:      map[ast.Expr]types.TypeAndValue{},
		Uses:       map[*ast.Ident]types.Object{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
	}
	config := types.Config{Importer: from}
	if _, err := config.Check("program", fset, files, info); err != nil {
		return err
	}

	for _, object := range info.Uses {
		s.add(object)
	}
	for _, selection := range info.Selections {
		s.addMember(selection.Recv(), selection.Obj().Name())
	}
	for expr, value := range info.Types {
		if literal, ok := expr.(*ast.CompositeLit); ok {
			for _, name := range fieldKeys(literal, info) {
				s.addMember(value.Type, name)
			}
		}
	}
	return nil
}

func fieldKeys(literal *ast.CompositeLit, info *types.Info) (names []string) {
	for _, element := range literal.Elts {
		pair, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		key, _ := pair.Key.(*ast.Ident)
		if v, ok := info.Uses[key].(*types.Var); ok && v.IsField() {
			names = append(names, key.Name)
		}
	}
	return names
}
