package nbtest

import (
	"fmt"
	"go/ast"
	"go/scanner"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// WithInputs returns the last of some statements, after the earlier ones that have one of the local
// variables that it depends on.
func WithInputs(statements []ast.Stmt) []ast.Stmt {
	var locals []string
	for _, s := range statements {
		locals = append(locals, DeclaredBy(s)...)
	}

	last := len(statements) - 1
	inputs := []ast.Stmt{statements[last]}
	needed := cells.Uses(statements[last])
	for _, s := range slices.Backward(statements[:last]) {
		uses := cells.Uses(s)
		isInput := func(name string) bool { return needed[name] && uses[name] }
		if slices.ContainsFunc(locals, isInput) {
			inputs = append(inputs, s)
			maps.Copy(needed, uses)
		}
	}
	slices.Reverse(inputs)
	return inputs
}

// DeclaredBy returns the variables and constants that a statement adds to its block.
func DeclaredBy(s ast.Stmt) (names []string) {
	switch s := s.(type) {
	case *ast.AssignStmt:
		for _, target := range s.Lhs {
			if s.Tok == token.DEFINE {
				names = append(names, types.ExprString(target))
			}
		}
	case *ast.DeclStmt:
		for _, spec := range s.Decl.(*ast.GenDecl).Specs {
			if spec, ok := spec.(*ast.ValueSpec); ok {
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

// Tokens returns code without what depends on its layout or its comments.
func Tokens(code string) string {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)

	var b strings.Builder
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return b.String()
		}
		if kind != token.SEMICOLON && kind != token.COMMA {
			fmt.Fprintln(&b, kind, text)
		}
	}
}

// Shorten returns the start of some code, on one line.
func Shorten(code string) string {
	const limit = 80
	line := []rune(strings.Join(strings.Fields(code), " "))
	if len(line) > limit {
		return string(line[:limit]) + "…"
	}
	return string(line)
}
