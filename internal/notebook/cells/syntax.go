package cells

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"strings"
)

// Syntax is the parsed Go code of a cell.
type Syntax struct {
	*Source
	File *ast.File
	Main *ast.FuncDecl // nil if there is none
	fset *token.FileSet
}

// An Error is a mistake that keeps a cell from being compiled.
type Error struct {
	Line    int
	Column  int // in bytes, from 1; 0 if the whole line is meant
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Message) }

const packageClause = "package main\n"

// Parse parses the cell's Go code. Its error is an [*Error].
func (s *Source) Parse() (*Syntax, error) {
	if lines := s.MainLines; len(lines) > 1 {
		return nil, errSecondMain(lines[0], lines[1])
	}
	x, err := s.ParsePartly()
	if err != nil {
		return nil, err
	}

	for _, d := range x.File.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Recv != nil || f.Name.Name != "main" {
			continue
		}

		fields := f.Type.Params.NumFields() + f.Type.Results.NumFields() + f.Type.TypeParams.NumFields()
		if f.Body == nil || fields > 0 {
			const message = "func main must have a body, and no parameters or results"
			return nil, &Error{Line: x.Line(f.Pos()), Message: message}
		}
		if x.Main != nil {
			return nil, errSecondMain(x.Line(x.Main.Pos()), x.Line(f.Pos()))
		}
		x.Main = f
	}
	return x, nil
}

func errSecondMain(first, second int) error {
	message := fmt.Sprintf("line %d has already started a main function; split the cell", first)
	return &Error{Line: second, Message: message}
}

// ParsePartly returns as much of the code as the parser understands, and its first error. It does
// not set Main.
func (s *Source) ParsePartly() (*Syntax, error) {
	x := &Syntax{Source: s, fset: token.NewFileSet()}
	const mode = parser.ParseComments | parser.SkipObjectResolution | parser.AllErrors
	var err error
	x.File, err = parser.ParseFile(x.fset, "", packageClause+s.Code, mode)

	list, ok := errors.AsType[scanner.ErrorList](err)
	if !ok {
		return x, err
	}
	above := s.Code[:max(0, list[0].Pos.Offset-len(packageClause))]
	e := &Error{
		Line:    1 + strings.Count(above, "\n"),
		Column:  len(above) - strings.LastIndexByte(above, '\n'),
		Message: list[0].Msg,
	}
	if e.Line > len(s.Lines) {
		e.Line = 1 + strings.Count(strings.TrimRight(strings.Join(s.Lines, "\n"), " \t\n"), "\n")
		e.Column = len(s.Lines[e.Line-1]) + 1
	}
	return x, e
}

// Line returns the line of a position in the cell.
func (x *Syntax) Line(p token.Pos) int {
	inFile := min(max(p, x.File.FileStart), x.File.FileEnd)
	return min(x.fset.PositionFor(inFile, false).Line-1, len(x.Lines))
}

// offset returns the offset of a position in Code. After an error, a node can end beyond the code.
func (x *Syntax) offset(p token.Pos) int {
	return min(max(0, int(p-x.File.FileStart)-len(packageClause)), len(x.Code))
}

// Text returns the code of a node.
func (x *Syntax) Text(n ast.Node) string {
	return x.Code[x.offset(n.Pos()):x.offset(max(n.Pos(), n.End()))]
}

// body returns the statements of the main function, and their first line.
func (x *Syntax) body() (text string, line int) {
	start := x.Main.Body.Lbrace + 1
	text = x.Code[x.offset(start):x.offset(x.Main.Body.Rbrace)]
	if strings.HasPrefix(text, "\n") {
		text = text[1:]
		start++
	}
	return strings.TrimSuffix(text, "\n"), x.Line(start)
}

// CutMain returns the cell's declarations other than main, each on its original line, and the body
// of main with its first line. It fails if the code does not parse.
func (s *Source) CutMain() (declarations, body string, bodyLine int, err error) {
	x, err := s.Parse()
	if err != nil {
		return "", "", 0, err
	}

	code := s.Code
	if x.Main != nil {
		body, bodyLine = x.body()
		code = s.Code[:x.offset(x.Main.Pos())]
		if after := s.Code[x.offset(x.Main.End()):]; strings.TrimSpace(after) != "" {
			code += strings.Repeat("\n", strings.Count(x.Text(x.Main), "\n")) + after
		}
	}
	return strings.TrimSuffix(code, "\n"), body, bodyLine, nil
}
