package nbtest

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// A Build is a program that GoNB is about to compile.
type Build struct {
	Cell    string
	Program string // what GoNB has composed from the cell and the declarations that it remembers
	History []byte // what Repair returned for the last program that compiled, or nil
	// MayBeReset is set if %reset or %reset go.mod has run since then. Only the first discards
	// the declarations.
	MayBeReset bool
}

// Repair returns the program that the cells stand for, and the history for the next build. It fails
// for a cell that it cannot make run as the same Go would. Tests follow the same rules. Errors and
// stack traces of the new program have the line numbers of the old.
func (b Build) Repair() (program string, nextHistory []byte, err error) {
	cell, cellErr := Split(b.Cell).parse()
	composed, err := Split(b.Program).parse()
	if cellErr != nil || err != nil {
		return b.Program, b.History, nil //nolint:nilerr // the compiler reports it
	}

	own := cell.declarations(0)
	if err := cell.check(b.Cell, own); err != nil {
		return "", nil, err
	}

	var h history
	all := composed.declarations(0)
	if len(b.History) > 0 && (!b.MayBeReset || declaresMore(all, own)) {
		if err := json.Unmarshal(b.History, &h); err != nil {
			return "", nil, fmt.Errorf("reading the history of the cells: %w; restart the kernel", err)
		}
	}
	imports := Imports(composed.file)
	if h, err = h.with(Imports(cell.file), own, imports, all); err != nil {
		return "", nil, err
	}
	if err := h.checkGuesses(imports, composed.code); err != nil {
		return "", nil, err
	}

	clause := "package main"
	for _, i := range h.blankImports() {
		if !slices.Contains(imports, i) {
			clause += fmt.Sprintf("; import _ %q", i.Path)
		}
	}
	code := composed.sortVariables(all, h)
	if slices.Contains(strings.Split(b.Cell, "\n"), declareOnly) {
		clause += `; import logbookOS "os"`
		code = composed.exitFirst(code)
	}
	nextHistory, err = json.Marshal(h)
	return clause + "\n" + code, nextHistory, err
}

// declareOnly is the line that marks a cell whose program must be compiled, but do nothing.
const declareOnly = "//logbook:declare-only"

// exitFirst returns code with an initializer, before all others, that ends the program. Up to the
// end of its imports, code must be that of x.
func (x *syntax) exitFirst(code string) string {
	const exit = "var _ = func() int { logbookOS.Exit(0); return 0 }()"
	for _, decl := range x.file.Decls {
		if block, ok := decl.(*ast.GenDecl); !ok || block.Tok != token.IMPORT {
			at := x.offset(decl.Pos())
			return code[:at] + exit + "; " + code[at:]
		}
	}
	return code
}

// declaresMore reports whether all declares a name that own does not.
func declaresMore(all, own []*declaration) bool {
	return slices.ContainsFunc(all, func(d *declaration) bool {
		isSame := func(other *declaration) bool { return slices.Contains(other.names, d.names[0]) }
		return d.names != nil && !slices.ContainsFunc(own, isSame)
	})
}

// sortVariables returns the code of GoNB's program, whose variables are in one block, with those in
// the order of the history. It leaves out GoNB's copies of blank variables, which would be
// evaluated too.
func (x *syntax) sortVariables(all []*declaration, h history) string {
	at := slices.IndexFunc(x.file.Decls, func(decl ast.Decl) bool {
		block, ok := decl.(*ast.GenDecl)
		return ok && block.Tok == token.VAR && block.Lparen.IsValid()
	})
	if at < 0 {
		return x.code
	}
	block := x.file.Decls[at].(*ast.GenDecl)

	variables := slices.DeleteFunc(slices.Clone(all), func(d *declaration) bool {
		return d.kind != token.VAR || (d.names == nil && h.place(d) < 0)
	})
	slices.SortStableFunc(variables, func(a, b *declaration) int { return h.place(a) - h.place(b) })

	var b strings.Builder
	keepPosition := func(p token.Pos) {
		fmt.Fprintf(&b, "\n/*line :%d:%d*/", x.line(p), x.fset.PositionFor(p, false).Column)
	}
	b.WriteString(x.code[:x.offset(block.Lparen)+1])
	for _, d := range variables {
		keepPosition(d.node.Pos())
		b.WriteString(x.text(d.node.Pos(), d.node.End()))
	}
	keepPosition(block.Rparen)
	b.WriteString(x.code[x.offset(block.Rparen):])
	return b.String()
}
