package cells

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A Declaration is what the kernel remembers as a unit: a function, a type, a variable, the
// variables that one call initializes, a block of constants, or an import "C" with its C code.
// It is not changed once a Record has it.
type Declaration struct {
	Kind token.Token // IMPORT, TYPE, CONST, VAR or FUNC
	// Keys are its names for %ls and %rm, of which it has at least one. That of a method is
	// TYPE~NAME, and that of a nameless declaration has a digest, as in init~0a1b2c3d.
	Keys     []string
	Names    []string // the package-level names that it declares
	Receiver string   // the type of a method

	Cell, Line int
	Doc, Text  string
	Node       ast.Node
	Value      ast.Expr        // the initializer of a variable, if it has one
	Uses       map[string]bool // see [Uses]

	nameless bool
	offsets  []int // of Names in Text, for constants and variables
}

// IsInit reports whether d is an init function. Those named init_… are too.
func (d *Declaration) IsInit() bool {
	f, ok := d.Node.(*ast.FuncDecl)
	return ok && f.Recv == nil && (f.Name.Name == "init" || strings.HasPrefix(f.Name.Name, "init_"))
}

// DisplayName returns the name of d in a sentence.
func (d *Declaration) DisplayName() string {
	name, method, _ := strings.Cut(d.Keys[0], "~")
	switch {
	case d.Receiver != "":
		return name + "." + method
	case name == "_":
		return d.Kind.String() + " _"
	}
	return name
}

// Declarations returns the declarations of the cell with that number, other than Main.
func (x *Syntax) Declarations(cell int) []*Declaration {
	var list []*Declaration
	for _, decl := range x.File.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl != x.Main {
				list = append(list, x.function(decl))
			}
		case *ast.GenDecl:
			list = append(list, x.group(decl)...)
		}
	}

	for _, d := range list {
		d.Cell = cell
		if d.Keys == nil {
			d.Keys = d.Names
		}
		if d.Keys == nil {
			d.setNameless("_", d.Text)
		}
	}
	return list
}

// statements returns the body of Main, or nil.
func (x *Syntax) statements(cell int) *Declaration {
	if x.Main == nil {
		return nil
	}

	d := &Declaration{Kind: token.FUNC, Keys: []string{"main"}, Cell: cell, Uses: Uses(x.Main.Body)}
	d.Text, d.Line = x.body()
	return d
}

func (d *Declaration) setNameless(word, code string) {
	d.Keys = []string{fmt.Sprintf("%s~%.4x", word, sha256.Sum256([]byte(code)))}
	d.nameless = true
}

var directive = regexp.MustCompile(`(?m)^\s*//go:.*\n`)

// declaration describes a node, whose text follows prefix. It takes the first of docs that exists.
func (x *Syntax) declaration(
	kind token.Token, prefix string, node ast.Node, docs ...*ast.CommentGroup,
) *Declaration {
	d := &Declaration{
		Kind: kind, Line: x.Line(node.Pos()), Node: node,
		Text: prefix + x.Text(node), Uses: Uses(node),
	}
	if i := slices.IndexFunc(docs, func(doc *ast.CommentGroup) bool { return doc != nil }); i >= 0 {
		d.Doc = x.Text(docs[i]) + "\n"
	}
	if kind != token.FUNC {
		d.Doc = directive.ReplaceAllString(d.Doc, "") // it would be misplaced outside its group
	}
	return d
}

// addName notes a name that is at an offset of d.Text.
func (d *Declaration) addName(name *ast.Ident, offset int) {
	if name.Name != "_" {
		d.Names = append(d.Names, name.Name)
		d.offsets = append(d.offsets, offset)
	}
}

func (x *Syntax) function(f *ast.FuncDecl) *Declaration {
	d := x.declaration(token.FUNC, "", f, f.Doc)
	switch name := f.Name.Name; {
	case name == "_":
	case f.Recv.NumFields() > 0:
		d.Receiver = TypeName(f.Recv.List[0].Type)
		d.Keys = []string{d.Receiver + "~" + name}
	case name == "init":
		d.setNameless(name, d.Text)
	case d.IsInit():
		d.Text = strings.Replace(d.Text, name, "init", 1)
		d.Keys = []string{name}
	default:
		d.Names = []string{name}
	}
	return d
}

// group returns the declarations that follow one keyword.
func (x *Syntax) group(decl *ast.GenDecl) (list []*Declaration) {
	if decl.Tok == token.CONST {
		return []*Declaration{x.constants(decl)}
	}

	doc := decl.Doc
	for _, spec := range decl.Specs {
		switch spec := spec.(type) {
		case *ast.ImportSpec:
			if spec.Path.Value == `"C"` {
				list = append(list, x.cCode(decl, spec))
			}
		case *ast.TypeSpec:
			d := x.declaration(token.TYPE, "type ", spec, spec.Doc, doc)
			d.addName(spec.Name, len("type "))
			list = append(list, d)
		case *ast.ValueSpec:
			list = append(list, x.variables(spec, doc)...)
		}
		doc = nil
	}
	return list
}

// cCode returns an import "C". Its Text includes the comment that cgo compiles.
func (x *Syntax) cCode(decl *ast.GenDecl, spec *ast.ImportSpec) *Declaration {
	docs := []*ast.CommentGroup{spec.Doc}
	if len(decl.Specs) == 1 {
		docs = append(docs, decl.Doc)
	}

	d := x.declaration(token.IMPORT, "import ", spec, docs...)
	d.Line -= strings.Count(d.Doc, "\n")
	d.Text = d.Doc + d.Text
	d.Doc = ""
	d.setNameless("C", d.Text)
	return d
}

// constants returns a block whole, since a constant's value can depend on its place.
func (x *Syntax) constants(decl *ast.GenDecl) *Declaration {
	d := x.declaration(token.CONST, "", decl, decl.Doc)
	for _, spec := range decl.Specs {
		for _, name := range spec.(*ast.ValueSpec).Names {
			d.addName(name, int(name.Pos()-decl.Pos()))
		}
	}
	return d
}

// variables returns a declaration for each variable, unless they share their initializer.
func (x *Syntax) variables(spec *ast.ValueSpec, doc *ast.CommentGroup) (list []*Declaration) {
	const keyword = "var "
	if n := len(spec.Values); n == 1 || (n > 0 && n != len(spec.Names)) {
		d := x.declaration(token.VAR, keyword, spec, spec.Doc, doc)
		d.Value = spec.Values[0]
		for _, name := range spec.Names {
			d.addName(name, len(keyword)+int(name.Pos()-spec.Pos()))
		}
		return []*Declaration{d}
	}

	for i, name := range spec.Names {
		d := x.declaration(token.VAR, keyword, spec, spec.Doc, doc)
		d.addName(name, len(keyword))
		d.Text = keyword + name.Name
		if spec.Type != nil {
			d.Text += " " + x.Text(spec.Type)
		}
		if spec.Values != nil {
			d.Value = spec.Values[i]
			d.Line = x.Line(d.Value.Pos()) - strings.Count(d.Text, "\n")
			d.Text += " = " + x.Text(d.Value)
		}
		list = append(list, d)
	}
	return list
}

// without returns d without some of its keys, or nil if none is left. A constant or a variable that
// is gone becomes _, so that the others keep their values.
func (d *Declaration) without(isGone func(key string) bool) *Declaration {
	switch left := slices.DeleteFunc(slices.Clone(d.Keys), isGone); len(left) {
	case 0:
		return nil
	case len(d.Keys):
		return d
	}

	rest := *d
	rest.Names, rest.offsets = nil, nil
	for i, name := range d.Names {
		at := d.offsets[i] - (len(d.Text) - len(rest.Text))
		if isGone(name) {
			rest.Text = rest.Text[:at] + "_" + rest.Text[at+len(name):]
			continue
		}
		rest.Names = append(rest.Names, name)
		rest.offsets = append(rest.offsets, at)
	}
	rest.Keys = rest.Names
	return &rest
}

// TypeName returns the name of a receiver's or an embedded field's type, or "" if another package
// declares it.
func TypeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return TypeName(e.X)
	case *ast.ParenExpr:
		return TypeName(e.X)
	case *ast.IndexExpr:
		return TypeName(e.X)
	case *ast.IndexListExpr:
		return TypeName(e.X)
	case *ast.Ident:
		return e.Name
	}
	return ""
}

// Uses returns the identifiers in a node, and its selectors as "x.Sel" and ".Sel". It adds a quote
// and the last element of each string, which may name a file.
func Uses(node ast.Node) map[string]bool {
	uses := map[string]bool{}
	selected := map[*ast.Ident]bool{}
	for n := range ast.Preorder(node) {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			selected[n.Sel], uses["."+n.Sel.Name] = true, true
			if x, ok := n.X.(*ast.Ident); ok {
				uses[x.Name+"."+n.Sel.Name] = true
			}
		case *ast.BasicLit:
			if n.Kind == token.STRING {
				uses[`"`+path.Base(strings.Trim(n.Value, "\"`"))] = true
			}
		case *ast.Ident:
			if !selected[n] {
				uses[n.Name] = true
			}
		}
	}
	return uses
}
