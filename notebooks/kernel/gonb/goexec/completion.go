package goexec

import (
	"context"
	"strings"
	"unicode/utf16"

	"github.com/janpfeifer/gonb/common"
	"github.com/janpfeifer/gonb/internal/kernel"
)

// Only Tab and Shift+Tab call these two methods, one after the other, before they ask gopls.

// parseLinesAndComposeMain writes main.go. The function that it returns only carries the cursor.
func (*State) parseLinesAndComposeMain(
	_ kernel.Message, _ int, lines []string, _ common.Set[int], at Cursor,
) (*Declarations, *Function, Cursor, []CellIdAndLine, error) {
	line, err := Session.WriteDraft(context.Background(), strings.Join(lines, "\n"), at.Line, at.Col)

	// gopls counts columns in UTF-16.
	before := lines[at.Line][:min(at.Col, len(lines[at.Line]))]
	inFile := Cursor{Line: line, Col: len(utf16.Encode([]rune(before)))}
	return nil, &Function{Cursor: inFile}, inFile, nil, err
}

// GoImports returns that cursor, since the draft already has its imports.
func (*State) GoImports(
	_ kernel.Message, _ *Declarations, draft *Function, _ []CellIdAndLine,
) (Cursor, []CellIdAndLine, error) {
	return draft.Cursor, nil, nil
}
