package nbtest

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"strings"
)

// syntax is the parsed Go code of a cell.
type syntax struct {
	*Source
	file *ast.File
	fset *token.FileSet
	main *ast.FuncDecl // nil if there is none
}

const packageClause = "package main; "

func (s *Source) parse() (*syntax, error) {
	x := &syntax{Source: s, fset: token.NewFileSet()}
	var err error
	x.file, err = parser.ParseFile(x.fset, "", packageClause+s.code, parser.ParseComments|parser.SkipObjectResolution)
	if list, ok := errors.AsType[scanner.ErrorList](err); ok {
		return nil, fmt.Errorf("line %d: %s", s.cellLine(list[0].Pos.Line), list[0].Msg)
	} else if err != nil {
		return nil, err
	}
	for _, d := range x.file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Recv != nil || f.Name.Name != "main" {
			continue
		}
		if f.Body == nil || f.Type.Params.NumFields()+f.Type.Results.NumFields()+f.Type.TypeParams.NumFields() > 0 {
			return nil, fmt.Errorf("line %d: func main must have a body, and no parameters or results", x.line(f.Pos()))
		}
		x.main = f
	}
	return x, nil
}

func (x *syntax) line(p token.Pos) int { return x.cellLine(x.fset.PositionFor(p, false).Line) }

func (x *syntax) offset(p token.Pos) int { return x.fset.Position(p).Offset - len(packageClause) }

func (x *syntax) text(from, to token.Pos) string { return x.code[x.offset(from):x.offset(to)] }

// body returns the statements of the main function, and their first line.
func (x *syntax) body() (text string, line int) {
	start := x.main.Body.Lbrace + 1
	text = x.text(start, x.main.Body.Rbrace)
	if strings.HasPrefix(text, "\n") {
		text = text[1:]
		start++
	}
	return strings.TrimSuffix(text, "\n"), x.line(start)
}

func (s *Source) cellLine(codeLine int) int { return s.lines[min(codeLine, len(s.lines))-1] }
