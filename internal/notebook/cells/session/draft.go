package session

import (
	"context"
	"go/ast"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// WriteDraft writes main.go for a cell that is being typed, so that gopls can complete or describe
// what is at the cursor. The cell need not parse. The cursor's line and its column, in bytes, count
// from 0; the result is its line in the file, where it has the same column.
func (s *Session) WriteDraft(ctx context.Context, text string, line, column int) (int, error) {
	source := cells.Split(text)
	lines := strings.Split(source.Code, "\n")
	typed := lines[line]
	column = min(column, len(typed))

	// After a dot, the parser needs a name, and must not take one from the next line.
	parsable := typed
	if strings.HasSuffix(typed[:column], ".") && !startsName.MatchString(typed[column:]) {
		parsable = typed[:column] + "_" + typed[column:]
		if strings.TrimSpace(typed[column:]) == "" {
			typed += ";"
		}
	}
	lines[line] = parsable
	source.Code = strings.Join(lines, "\n")
	x, _ := source.ParsePartly()

	// The cell's code comes last, since it may leave a brace open. Only its imports must come first.
	head := 0
	for _, d := range x.File.Decls {
		if block, ok := d.(*ast.GenDecl); ok && block.Tok == token.IMPORT {
			head = x.Line(block.End())
		}
	}

	// The request does not say which cell it is about.
	memory := s.history
	if s.view.isPlaced {
		memory = s.memoryOf(s.notebook)
	}
	imports, declarations := memory.Around(x)
	compose := func(imports []cells.Import) []string {
		var others file
		others.add(cells.Piece{Text: importLines(newImports(cells.Imports(x.File), imports))})
		for _, d := range declarations {
			others.add(cells.Piece{Text: d.Doc + d.Text})
		}
		return slices.Concat([]string{"package main"}, lines[:head], others.lines, lines[head:])
	}

	b := &builder{Config: s.config}
	added, _ := b.fixImports(ctx, strings.Join(compose(imports), "\n")) // the cell may not parse
	lines[line] = typed
	draft := compose(slices.Concat(imports, added, s.imports))

	err := writeSource(filepath.Join(s.config.Dir, mainFile), strings.Join(draft, "\n"))
	if line < head {
		return 1 + line, err
	}
	return len(draft) - len(lines) + line, err
}

var startsName = regexp.MustCompile(`^[\pL\pN_(.]`)

// newImports returns the first of the others for each name that own does not have.
func newImports(own, others []cells.Import) []cells.Import {
	all := slices.Clone(own)
	for _, i := range others {
		if !slices.ContainsFunc(all, func(old cells.Import) bool { return old.Key() == i.Key() }) {
			all = append(all, i)
		}
	}
	return all[len(own):]
}
