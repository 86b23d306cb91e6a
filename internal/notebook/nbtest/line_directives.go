package nbtest

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// formatKeepingLines formats a Go file as gofmt does. That can split or remove lines, so it adds a
// //line directive before each statement that would no longer report its line in a cell.
func formatKeepingLines(source []byte) ([]byte, error) {
	formatted, err := format.Source(source)
	if err != nil {
		return nil, err
	}

	before, after := statementPositions(source), statementPositions(formatted)
	if len(before) != len(after) {
		return formatted, nil
	}

	var out []byte
	var copied, shift int // shift is what the last added directive adds to the lines after it
	for i, got := range after {
		start := bytes.LastIndexByte(formatted[:got.Offset], '\n') + 1
		if i > 0 && bytes.Contains(formatted[after[i-1].Offset:got.Offset], []byte("\n//line ")) {
			shift = 0
		}

		want := before[i]
		startsLine := len(bytes.TrimSpace(formatted[start:got.Offset])) == 0
		if startsLine && strings.Contains(want.Filename, "#cell") && got.Line+shift != want.Line {
			out = append(out, formatted[copied:start]...)
			out = fmt.Appendf(out, "//line %s:%d\n", want.Filename, want.Line)
			copied = start
			shift = want.Line - got.Line
		}
	}
	return format.Source(append(out, formatted[copied:]...))
}

// statementPositions returns where the statements of a valid file start, as its directives say.
// It omits examples, which do not run if a directive follows their Output comment.
func statementPositions(source []byte) (positions []token.Position) {
	fset := token.NewFileSet()
	file, _ := parser.ParseFile(fset, "", source, parser.SkipObjectResolution)
	file.Decls = slices.DeleteFunc(file.Decls, isExample)
	for n := range ast.Preorder(file) {
		_, isEmpty := n.(*ast.EmptyStmt) // gofmt removes it
		if _, ok := n.(ast.Stmt); ok && !isEmpty {
			positions = append(positions, fset.Position(n.Pos()))
		}
	}
	slices.SortStableFunc(positions, func(a, b token.Position) int { return a.Offset - b.Offset })
	return positions
}

func isExample(decl ast.Decl) bool {
	f, ok := decl.(*ast.FuncDecl)
	if !ok || f.Recv != nil {
		return false
	}
	return testingName.MatchString(f.Name.Name) && strings.HasPrefix(f.Name.Name, "Example")
}
