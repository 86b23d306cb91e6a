package nbtest

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// A declaration is what the kernel remembers as a unit: a function, a type, a variable, the variables that one call
// initializes, or a block of constants.
type declaration struct {
	kind       token.Token // TYPE, CONST, VAR or FUNC
	keys       []string    // the kernel's names for it, as %ls lists them
	names      []string    // the package-level names that it declares
	receiver   string      // the type of a method
	cell, line int
	node       ast.Node
	doc, text  string
	uses       map[string]bool // its identifiers, and its selectors as "x.Sel" and ".Sel"
	runsAtInit bool            // it is an init function, or an initializer that may have an effect
	// For a function that could be a test: the name of its only parameter, and the offset in text at which its body starts.
	parameter string
	bodyStart int
}

// declarations returns the declarations of a cell, other than imports and main.
func (x *syntax) declarations(cell int) []*declaration {
	var list []*declaration
	blanks := map[string]int{}
	add := func(kind token.Token, node ast.Node, doc *ast.CommentGroup, text string, names ...*ast.Ident) *declaration {
		d := &declaration{kind: kind, cell: cell, line: x.line(node.Pos()), node: node, text: text, uses: usesOf(node)}
		if doc != nil {
			d.doc = x.text(doc.Pos(), doc.End()) + "\n"
		}
		if kind != token.FUNC {
			d.doc = directive.ReplaceAllString(d.doc, "") // the kernel keeps only the comments of functions
		}
		for _, name := range names {
			key := name.Name
			if key != "_" {
				d.names = append(d.names, key)
			} else if kind == token.VAR {
				key = x.blankKey(node.(*ast.ValueSpec), name, blanks)
			}
			d.keys = append(d.keys, key)
		}
		list = append(list, d)
		return d
	}
	for _, decl := range x.file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl != x.main {
				x.describeFunc(add(token.FUNC, decl, decl.Doc, x.text(decl.Pos(), decl.End()), decl.Name), decl)
			}
		case *ast.GenDecl:
			doc := decl.Doc
			var constants []*ast.Ident
			for _, spec := range decl.Specs {
				text := decl.Tok.String() + " " + x.text(spec.Pos(), spec.End())
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					add(token.TYPE, spec, firstDoc(spec.Doc, doc), text, spec.Name)
				case *ast.ValueSpec:
					switch {
					case decl.Tok == token.CONST:
						constants = append(constants, spec.Names...)
					case len(spec.Values) == 1 || (len(spec.Values) > 0 && len(spec.Values) != len(spec.Names)):
						add(token.VAR, spec, firstDoc(spec.Doc, doc), text, spec.Names...).runsAtInit = mayHaveEffect(spec.Values[0])
					default:
						for i, name := range spec.Names {
							d := add(token.VAR, spec, firstDoc(spec.Doc, doc), x.variable(spec, i), name)
							d.runsAtInit = spec.Values != nil && mayHaveEffect(spec.Values[i])
						}
					}
				}
				doc = nil
			}
			if constants != nil {
				add(token.CONST, decl, decl.Doc, x.text(decl.Pos(), decl.End()), constants...)
			}
		}
	}
	return list
}

// blankKey returns the key of a blank variable. GoNB's is random, but this one stays the same when
// the cell runs again. seen counts the blank variables so far, by their code.
func (x *syntax) blankKey(spec *ast.ValueSpec, name *ast.Ident, seen map[string]int) string {
	code := ""
	if spec.Type != nil {
		code = x.text(spec.Type.Pos(), spec.Type.End())
	}
	if spec.Values != nil {
		value := spec.Values[min(slices.Index(spec.Names, name), len(spec.Values)-1)]
		code += "=" + x.text(value.Pos(), value.End())
	}

	seen[code]++
	return fmt.Sprintf("_~%s~%d", code, seen[code])
}

var directive = regexp.MustCompile(`(?m)^\s*//go:.*\n`)

func firstDoc(own, group *ast.CommentGroup) *ast.CommentGroup {
	if own != nil {
		return own
	}
	return group
}

// variable returns a declaration of only the ith variable of spec.
func (x *syntax) variable(spec *ast.ValueSpec, i int) string {
	text := "var " + spec.Names[i].Name
	if spec.Type != nil {
		text += " " + x.text(spec.Type.Pos(), spec.Type.End())
	}
	if spec.Values != nil {
		text += " = " + x.text(spec.Values[i].Pos(), spec.Values[i].End())
	}
	return text
}

func (x *syntax) describeFunc(d *declaration, f *ast.FuncDecl) {
	name := f.Name.Name
	if f.Recv.NumFields() > 0 {
		receiver := "unknown" // the kernel's name for a generic type, unless the receiver is a pointer
		switch t := f.Recv.List[0].Type.(type) {
		case *ast.Ident:
			receiver = t.Name
		case *ast.StarExpr:
			receiver = x.text(t.X.Pos(), t.X.End())
		}
		d.keys, d.names, d.receiver = []string{receiver + "~" + name}, nil, TypeName(f.Recv.List[0].Type)
		return
	}
	if name == "init" || strings.HasPrefix(name, "init_") {
		d.text = strings.Replace(d.text, name, "init", 1)
		d.names, d.runsAtInit = nil, true
	}
	if parameters := f.Type.Params; f.Body != nil && parameters.NumFields() == 1 && types.ExprString(parameters.List[0].Type) == "*testing.T" {
		d.parameter, d.bodyStart = "_", x.offset(f.Body.Lbrace)+1-x.offset(f.Pos())
		for _, p := range parameters.List[0].Names {
			d.parameter = p.Name
		}
	}
}

// TypeName returns the name of a receiver's or an embedded field's type, or "" if another package declares it.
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

func usesOf(node ast.Node) map[string]bool {
	uses := map[string]bool{}
	selected := map[*ast.Ident]bool{}
	for n := range ast.Preorder(node) {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			selected[n.Sel], uses["."+n.Sel.Name] = true, true
			if x, ok := n.X.(*ast.Ident); ok {
				uses[x.Name+"."+n.Sel.Name] = true
			}
		case *ast.Ident:
			if !selected[n] {
				uses[n.Name] = true
			}
		}
	}
	return uses
}

// mayHaveEffect reports whether evaluating e could do more than yield a value.
func mayHaveEffect(e ast.Expr) (may bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			_, isConversion := types.Universe.Lookup(name).(*types.TypeName)
			may = may || (!isConversion && !slices.Contains([]string{"make", "new", "len", "[]byte", "errors.New"}, name))
		case *ast.IndexExpr, *ast.SliceExpr, *ast.TypeAssertExpr:
			may = true
		case *ast.UnaryExpr:
			may = may || n.Op == token.ARROW
		case *ast.BinaryExpr:
			_, isLiteral := n.Y.(*ast.BasicLit)
			may = may || ((n.Op == token.QUO || n.Op == token.REM) && !isLiteral)
		}
		return true
	})
	return may
}

var testingName = regexp.MustCompile(`^(Test|Benchmark|Example|Fuzz)($|\P{Ll})`)

// isForTesting reports whether go test takes d for a test, a benchmark, an example or a fuzz target.
func (d *declaration) isForTesting() bool {
	return d.kind == token.FUNC && d.receiver == "" && d.keys[0] != "TestMain" && testingName.MatchString(d.keys[0])
}

func (d *declaration) isTest() bool {
	return d.isForTesting() && strings.HasPrefix(d.keys[0], "Test") && d.parameter != ""
}
