package session

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/spelling"
)

var unknownName = regexp.MustCompile(`^undefined: |^\S+ undefined \(|^unknown field `)

// nameHint returns the advice for a name that the compiler does not know, or "". isPlaced says
// that the kernel has seen the notebook, in which no cell declares the name.
func (b *builder) nameHint(ctx context.Context, f *file, p problem, isPlaced bool) string {
	// The compiler itself points out a name that differs only in case.
	if !unknownName.MatchString(p.message) || strings.Contains(p.message, "but does have") {
		return ""
	}
	t, err := b.check(ctx, f)
	if err != nil {
		return ""
	}
	name, around := t.identifierAt(p.row, p.column)
	if name == nil {
		return ""
	}

	parent := around[len(around)-1]
	selector, _ := parent.(*ast.SelectorExpr)
	literal, _ := around[len(around)-2].(*ast.CompositeLit)
	switch {
	case selector != nil && selector.Sel == name:
		return didYouMean(closest(name.Name, t.membersOf(selector.X)))
	case literal != nil && strings.HasPrefix(p.message, "unknown field "):
		return didYouMean(closest(name.Name, t.membersOf(literal)))
	}

	meant, remark := closest(name.Name, t.namesInScope(name.Pos())), ""
	if selector != nil && selector.Sel.IsExported() {
		// goimports has added no import, so the package or any of its members can be misspelled.
		named, similar := b.packagesLike(ctx, name.Name)
		if member, other := misspelledMember(t.file, name.Name, named); other != "" {
			return fmt.Sprintf("no package %s has %s; did you mean %[1]s.%[3]s?", name, member, other)
		} else if member != "" {
			remark = fmt.Sprintf(" No package %s has %s.", name, member)
		}

		hasMember := func(p *types.Package) bool { return p.Scope().Lookup(selector.Sel.Name) != nil }
		if i := slices.IndexFunc(similar, hasMember); i >= 0 {
			meant = similar[i].Name()
		}
	}

	const local = "Variables declared below %% are local to their cell."
	switch {
	case isPlaced:
		return cmp.Or(didYouMean(meant), fmt.Sprintf("no cell declares %s. %s%s", name, local, remark))
	case meant != "":
		return fmt.Sprintf("%s If not, run the cell that declares %s.", didYouMean(meant), name)
	}
	return fmt.Sprintf("if a cell above declares %s, run that cell first. %s%s", name, local, remark)
}

func didYouMean(name string) string {
	if name == "" {
		return ""
	}
	return "did you mean " + name + "?"
}

// closest returns the candidate that a name is most likely a misspelling of, or "". A short name is
// close to too many others.
func closest(name string, candidates []string) (best string) {
	limit := min(2, (len(name)-1)/2)
	for _, c := range slices.Sorted(slices.Values(candidates)) {
		if d := spelling.Distance(strings.ToLower(name), strings.ToLower(c)); d <= limit && c != name {
			best, limit = c, d-1
		}
	}
	return best
}

// packagesLike returns the packages of the standard library and the engine that have a name, and
// those that have a similar one.
func (b *builder) packagesLike(ctx context.Context, name string) (named, similar []*types.Package) {
	const format = "{{.Name}} {{.ImportPath}}"
	listed, _ := b.run(ctx, "", nil, b.Go, "list", "-e", "-find", "-f", format, "std", b.Engine+"/...")

	var paths []string
	for line := range strings.Lines(listed) {
		other, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		isPublic := !strings.Contains(path, "internal") && !strings.HasPrefix(path, "vendor/")
		if isPublic && (other == name || closest(name, []string{other}) != "") {
			paths = append(paths, path)
		}
	}

	packages := b.importer(ctx, token.NewFileSet(), paths)
	for _, path := range paths {
		switch p, err := packages.Import(path); {
		case err != nil:
		case p.Name() == name:
			named = append(named, p)
		default:
			similar = append(similar, p)
		}
	}
	return named, similar
}

// misspelledMember returns the first member that a file selects from name, but that none of the
// packages has, and the closest one that they do have. Either may be "".
func misspelledMember(file *ast.File, name string, packages []*types.Package) (member, meant string) {
	var members []string
	for _, p := range packages {
		members = append(members, exportedNames(p)...)
	}

	for _, use := range slices.Sorted(maps.Keys(cells.Uses(file))) {
		member, ok := strings.CutPrefix(use, name+".")
		if ok && members != nil && !slices.Contains(members, member) {
			return member, closest(member, members)
		}
	}
	return "", ""
}

// importer returns an importer of some packages, which reads them from Go's build cache.
func (b *builder) importer(ctx context.Context, fset *token.FileSet, paths []string) types.Importer {
	files := map[string]string{}
	if len(paths) > 0 {
		args := append([]string{"list", "-e", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)
		listed, _ := b.run(ctx, "", nil, b.Go, args...) // a hint can do without a package
		for line := range strings.Lines(listed) {
			path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
			files[path] = file
		}
	}
	return importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[path])
	})
}

// A typedFile is a program with the types that can be known in spite of its errors.
type typedFile struct {
	fset *token.FileSet
	file *ast.File
	pkg  *types.Package
	info types.Info
}

func (b *builder) check(ctx context.Context, f *file) (t *typedFile, err error) {
	t = &typedFile{fset: token.NewFileSet()}
	if t.file, err = parser.ParseFile(t.fset, "", f.text(), parser.SkipObjectResolution); err != nil {
		return nil, err
	}

	var paths []string
	for _, i := range cells.Imports(t.file) {
		paths = append(paths, i.Path)
	}
	config := types.Config{Importer: b.importer(ctx, t.fset, paths), Error: func(error) {}}
	t.info.Types = map[ast.Expr]types.TypeAndValue{}
	t.info.Uses = map[*ast.Ident]types.Object{}
	t.pkg, _ = config.Check("main", t.fset, []*ast.File{t.file}, &t.info)
	return t, nil
}

// identifierAt returns the identifier at a position, and the nodes around it from the file inward.
func (t *typedFile) identifierAt(row, column int) (found *ast.Ident, around []ast.Node) {
	ast.PreorderStack(t.file, nil, func(n ast.Node, stack []ast.Node) bool {
		at := t.fset.PositionFor(n.Pos(), false)
		if name, ok := n.(*ast.Ident); ok && at.Line == row && at.Column == column && len(stack) > 1 {
			found, around = name, slices.Clone(stack)
		}
		return found == nil
	})
	return found, around
}

func (t *typedFile) namesInScope(at token.Pos) (names []string) {
	inner := t.pkg.Scope().Innermost(at)
	for scope := inner; scope != nil; scope = scope.Parent() {
		for _, name := range scope.Names() {
			if _, object := inner.LookupParent(name, at); object != nil {
				names = append(names, name)
			}
		}
	}
	return names
}

// membersOf returns the names that may follow an expression and a dot.
func (t *typedFile) membersOf(e ast.Expr) (names []string) {
	if name, ok := e.(*ast.Ident); ok {
		if imported, ok := t.info.Uses[name].(*types.PkgName); ok {
			return exportedNames(imported.Imported())
		}
	}
	if typ := t.info.TypeOf(e); typ != nil {
		return t.members(typ, map[types.Type]bool{})
	}
	return nil
}

// members returns the methods and fields of a type, with those that it embeds.
func (t *typedFile) members(typ types.Type, seen map[types.Type]bool) (names []string) {
	if pointer, ok := typ.Underlying().(*types.Pointer); ok {
		typ = pointer.Elem()
	}
	if seen[typ] {
		return nil
	}
	seen[typ] = true

	add := func(o types.Object) {
		if o.Exported() || o.Pkg() == t.pkg {
			names = append(names, o.Name())
		}
	}
	for _, receiver := range []types.Type{typ, types.NewPointer(typ)} {
		for method := range types.NewMethodSet(receiver).Methods() {
			add(method.Obj())
		}
	}
	if fields, ok := typ.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			add(field)
			if field.Embedded() {
				names = append(names, t.members(field.Type(), seen)...)
			}
		}
	}
	return names
}

func exportedNames(p *types.Package) []string {
	return slices.DeleteFunc(p.Scope().Names(), func(name string) bool { return !token.IsExported(name) })
}
