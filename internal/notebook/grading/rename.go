package grading

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// rename gives other names to some of the identifiers in a declaration. It leaves fields and
// methods alone, unless names has them as ".name" too. A local variable with one of the names is
// renamed, which changes nothing.
func rename(text string, names map[string]string) string {
	if len(names) == 0 {
		return text
	}
	const header = "package main;"
	file, err := parser.ParseFile(token.NewFileSet(), "", header+text, parser.SkipObjectResolution)
	if err != nil {
		return text // the compiler reports it
	}

	isMember := map[*ast.Ident]bool{file.Name: true}
	var b strings.Builder
	copied := 0
	for node := range ast.Preorder(file) {
		for _, name := range memberNames(node) {
			isMember[name] = true
		}
		name, ok := node.(*ast.Ident)
		if ok && names[name.Name] != "" && (!isMember[name] || names["."+name.Name] != "") {
			at := int(name.Pos()-file.FileStart) - len(header)
			b.WriteString(text[copied:at] + names[name.Name])
			copied = at + len(name.Name)
		}
	}
	return b.String() + text[copied:]
}

// embeds reports whether a struct in some declarations has a field that is named after a type.
func embeds(list map[string]*Declaration, name string) bool {
	isEmbedded := func(f *ast.Field) bool { return f.Names == nil && cells.TypeName(f.Type) == name }
	for _, d := range list {
		for node := range ast.Preorder(cmp.Or[ast.Node](d.Node, &ast.BadDecl{})) {
			if s, ok := node.(*ast.StructType); ok && slices.ContainsFunc(s.Fields.List, isEmbedded) {
				return true
			}
		}
	}
	return false
}

// memberNames returns the children of a node that name a field or a method.
func memberNames(node ast.Node) (names []*ast.Ident) {
	addFields := func(list *ast.FieldList) {
		for _, field := range list.List {
			names = append(names, field.Names...)
		}
	}

	switch node := node.(type) {
	case *ast.SelectorExpr:
		names = append(names, node.Sel)
	case *ast.StructType:
		addFields(node.Fields)
	case *ast.InterfaceType:
		addFields(node.Methods)
	case *ast.FuncDecl:
		if node.Recv != nil {
			names = append(names, node.Name)
		}
	case *ast.CompositeLit:
		switch node.Type.(type) {
		case *ast.MapType, *ast.ArrayType:
			return nil // their keys are values
		}
		for _, element := range node.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok {
				if key, ok := pair.Key.(*ast.Ident); ok {
					names = append(names, key)
				}
			}
		}
	}
	return names
}

// changedNames returns the variables that some code assigns to, clears, or takes the address of.
func changedNames(code ast.Node) map[string]bool {
	names := map[string]bool{}
	for node := range ast.Preorder(code) {
		var targets []ast.Expr
		switch node := node.(type) {
		case *ast.AssignStmt:
			if node.Tok != token.DEFINE {
				targets = node.Lhs
			}
		case *ast.IncDecStmt:
			targets = []ast.Expr{node.X}
		case *ast.UnaryExpr:
			if node.Op == token.AND {
				targets = []ast.Expr{node.X}
			}
		case *ast.CallExpr:
			if f, ok := node.Fun.(*ast.Ident); ok && slices.Contains([]string{"clear", "copy", "delete"}, f.Name) {
				targets = node.Args[:min(1, len(node.Args))]
			}
		}

		for _, target := range targets {
			for part := range ast.Preorder(target) {
				if name, ok := part.(*ast.Ident); ok { // the first is the variable, as in a.b[i]
					names[name.Name] = true
					break
				}
			}
		}
	}
	return names
}
