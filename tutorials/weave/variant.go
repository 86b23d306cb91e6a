package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"

	"logbook/internal/notebook/nbtest"
)

// A change runs in the lesson's own test binary, which saves linking a program for each. The test file gets a variant
// of the cell to run, and of each declaration that the cell uses and that the edits affect. A variant's name has a suffix.

// A declaration is a top-level declaration of a cell, or its main body as a function.
type declaration struct {
	cell     int      // index of its cell
	line     int      // in the lesson's source
	text     string   // without the doc comment
	names    []string // the names it declares; for a method, its receiver's type
	uses     []span   // the identifiers in text that may refer to top-level names
	members  []span   // the other identifiers: fields and methods
	embedded []string // the types that it embeds, whose names are also those of fields
}

// span is a range of bytes in a declaration's text.
type span struct{ start, end int }

// bodyName is the function that a cell's main body becomes.
const bodyName = "cellBody"

// addChange adds the test of the nth change.
func (t *tangler) addChange(n int, c change) error {
	original, err := parseDeclarations(t.lesson.cells(), c.run)
	if err != nil {
		return err
	}
	edited, err := parseDeclarations(c.cells, c.run)
	if err != nil {
		return fmt.Errorf("%s:%d: the edited cells do not parse: %w", t.lesson.file, c.line, err)
	}
	var entries, affected, embedded []string // entries are the functions to run
	for _, d := range edited {
		isTest := c.cells[c.run].isTest() && strings.HasPrefix(d.text, "func Test")
		if d.cell == c.run && (isTest || slices.Contains(d.names, bodyName)) {
			entries = append(entries, d.names...)
		}
		if !slices.ContainsFunc(original, func(o declaration) bool { return o.text == d.text }) {
			affected = append(affected, d.names...)
		}
		embedded = append(embedded, d.embedded...)
	}
	needed := slices.Clone(entries)
	affected = append(affected, entries...)
	for range edited { // no chain of references is longer
		for _, d := range edited {
			var used []string
			for _, u := range d.uses {
				used = append(used, d.text[u.start:u.end])
			}
			if overlap(d.names, needed) {
				needed = union(needed, used)
			}
			if overlap(used, affected) || overlap(d.names, affected) {
				affected = union(affected, d.names)
			}
		}
	}
	suffix := fmt.Sprintf("Change%d", n)
	for _, d := range edited {
		if overlap(d.names, affected) && overlap(d.names, needed) {
			fmt.Fprintf(&t.decls, "//line README.md:%d\n%s\n\n", d.line, d.rename(affected, embedded, suffix))
		}
	}
	for _, path := range c.imports {
		t.imports = append(t.imports, cells.Import{Path: path})
	}
	body := variantName(bodyName, suffix)
	if c.cells[c.run].isTest() {
		body = "func() { cell.RunTests([]testing.InternalTest{"
		for _, name := range entries {
			body += fmt.Sprintf("{Name: %q, F: %s},", name, variantName(name, suffix))
		}
		body += "}) }"
	}
	number, source := len(c.cells)+n, fmt.Sprintf("README.md:%d", c.line)
	fmt.Fprintf(&t.cells, "{Number: %d, Changes: %d, Fails: %t, Body: %s, Source: %q, Want: %s},\n", number, c.run+1, c.fails, body, source, nbtest.Quote(c.want))
	fmt.Fprintf(&t.decls, "//line %s\nfunc TestChange%d(t *testing.T) { cell.Run(t, %d) }\n\n", source, n, number)
	return nil
}

// variantName returns the name of a variant. That of a test must not look like a test, since it may be meant to fail.
func variantName(name, suffix string) string {
	if rest, ok := strings.CutPrefix(name, "Test"); ok {
		name = "test" + rest
	}
	return name + suffix
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// rename returns the declaration's text with the variants of names. A local variable of the same name is renamed too,
// which is harmless.
func (d declaration) rename(names, embedded []string, suffix string) string {
	places := slices.Clone(d.uses)
	for _, m := range d.members {
		if slices.Contains(embedded, d.text[m.start:m.end]) {
			places = append(places, m)
		}
	}
	slices.SortFunc(places, func(a, b span) int { return b.start - a.start })
	text := d.text
	for _, p := range places {
		if name := text[p.start:p.end]; slices.Contains(names, name) {
			text = text[:p.start] + variantName(name, suffix) + text[p.end:]
		}
	}
	return text
}

// parseDeclarations returns the declarations of all cells, and the main body of the cell at index run.
func parseDeclarations(cells []codeCell, run int) ([]declaration, error) {
	var out []declaration
	for i, c := range cells {
		src, body, _, err := c.split()
		if err != nil {
			return nil, err
		}
		if i == run && strings.TrimSpace(body) != "" {
			if !strings.HasPrefix(c.text, "%%") {
				src += "\n"
			}
			src += "func " + bodyName + "() {\n" + body + "\n}"
		}
		src = "package p; " + src
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "", src, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			start := fset.Position(decl.Pos())
			d := declaration{cell: i, line: c.line + start.Line - 1, text: src[start.Offset:fset.Position(decl.End()).Offset]}
			for _, name := range declaredNames(decl) {
				if name, _, _ = strings.Cut(name, "."); name != "_" {
					d.names = append(d.names, name)
				}
			}
			d.findIdentifiers(decl)
			out = append(out, d)
		}
	}
	return out, nil
}

// findIdentifiers sets uses, members and embedded.
func (d *declaration) findIdentifiers(decl ast.Decl) {
	member := map[ast.Node]bool{}
	fields := func(list *ast.FieldList) {
		for _, f := range list.List {
			for _, name := range f.Names {
				member[name] = true
			}
			if len(f.Names) == 0 {
				d.embedded = append(d.embedded, cells.TypeName(f.Type))
			}
		}
	}
	for n := range ast.Preorder(decl) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			member[n.Name] = n.Recv != nil
		case *ast.SelectorExpr:
			member[n.Sel] = true
		case *ast.StructType:
			fields(n.Fields)
		case *ast.InterfaceType:
			fields(n.Methods)
		case *ast.CompositeLit:
			_, isMap := n.Type.(*ast.MapType)
			for _, e := range n.Elts {
				if pair, ok := e.(*ast.KeyValueExpr); ok {
					member[pair.Key] = !isMap
				}
			}
		case *ast.Ident:
			place := span{int(n.Pos() - decl.Pos()), int(n.End() - decl.Pos())}
			if member[n] {
				d.members = append(d.members, place)
			} else {
				d.uses = append(d.uses, place)
			}
		}
	}
}
