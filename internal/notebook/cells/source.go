package cells

import (
	"errors"
	"go/parser"
	"go/scanner"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// Each notebook's test gets a copy of this file and of command.go, so they may use no other.

// DeclareOnly is the line that makes the kernel compile and remember a cell, but not run it.
const DeclareOnly = "//logbook:declare-only"

// Source is the text of a cell, split into commands and Go code.
type Source struct {
	Lines    []string
	Commands []Command
	HasGo    bool // the kernel builds nothing for a cell that has only commands, even %%

	// Code is the Go code without a package clause, with a main function in place of %% or %exec.
	// Its line N is the cell's line N, so the lines of other commands are empty.
	Code string
	// MainLines are the lines of the commands that start a main function.
	MainLines []int
}

var packageLine = regexp.MustCompile(`^\s*package\s+[\pL\pN_]+\s*;?`)

// Split separates the commands of a cell from its Go code. A line that starts with % or ! is a
// command, unless the Go code above it needs that line.
func Split(text string) *Source {
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\uFEFF"), "\r\n", "\n")
	s := &Source{Lines: strings.Split(text, "\n")}

	var code codeSoFar
	closing := ""
	for i := 0; i < len(s.Lines); i++ {
		line := s.Lines[i]
		if !code.takesCommand(line) {
			s.HasGo = s.HasGo || strings.TrimSpace(line) != ""
			if clause := packageLine.FindString(line); clause != "" && !code.isInText() {
				line = strings.Repeat(" ", len(clause)) + line[len(clause):]
			}
			code.add(line)
			continue
		}

		c := s.commandAt(i)
		i = c.LastLine - 1
		if strings.TrimSpace(c.Text[1:]) != "" {
			s.Commands = append(s.Commands, c)
		}

		switch name, args := c.Magic(); {
		case name == "%" || name == "main":
			line, closing = "func main() {", "}\n"
		case name == "exec" && len(args) > 0:
			line, s.HasGo = "func main() { "+args[0]+"() }", true
		default:
			line = ""
		}
		if line != "" {
			s.MainLines = append(s.MainLines, c.Line)
		}
		code.add(line + strings.Repeat("\n", c.LastLine-c.Line))
	}
	s.Code = code.String() + closing
	return s
}

// CellMagic returns the words of a first line such as %%bash, and the rest of the cell, which is
// not Go. For any other cell it returns nil.
func CellMagic(text string) (words []string, input string) {
	first, input, _ := strings.Cut(text+"\n", "\n")
	words = Words(strings.TrimPrefix(first, CommentPrefix))
	if len(words) == 0 || !slices.Contains(cellMagics, words[0]) {
		return nil, ""
	}
	return words, input
}

var cellMagics = []string{"%%writefile", "%%script", "%%bash", "%%sh", "%%gx"}

// commandAt returns the command that starts at Lines[i].
func (s *Source) commandAt(i int) Command {
	c := Command{Line: i + 1, LastLine: i + 1, Text: strings.TrimPrefix(s.Lines[i], CommentPrefix)}
	for strings.HasSuffix(c.Text, `\`) && c.LastLine < len(s.Lines) {
		next := strings.TrimPrefix(s.Lines[c.LastLine], CommentPrefix)
		c.Text = strings.TrimSuffix(c.Text, `\`) + " " + next
		c.LastLine++
	}
	return c
}

// codeSoFar is the Go code above a line of a cell.
type codeSoFar struct {
	strings.Builder
	knownInText bool // it saves scanning the code again for each line of a long text
}

func (c *codeSoFar) add(line string) {
	c.WriteString(line + "\n")
	if strings.Contains(line, "`") || strings.Contains(line, "*/") {
		c.knownInText = false
	}
}

// takesCommand reports whether the next line is a command.
func (c *codeSoFar) takesCommand(line string) bool {
	command := strings.TrimPrefix(line, CommentPrefix)
	if !strings.HasPrefix(command, "%") && !strings.HasPrefix(command, "!") {
		return false
	}
	return !c.isInText() && (line[0] != '!' || !ExpectsOperand(c.String()))
}

// isInText reports whether the code ends inside a raw string or a comment.
func (c *codeSoFar) isInText() bool {
	if c.knownInText {
		return true
	}

	note := func(_ token.Position, message string) {
		if message == "raw string literal not terminated" || message == "comment not terminated" {
			c.knownInText = true
		}
	}
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, c.Len()), []byte(c.String()), note, 0)
	for {
		if _, kind, _ := s.Scan(); kind == token.EOF {
			return c.knownInText
		}
	}
}

// ExpectsOperand reports whether Go code ends in the middle of an expression. The last token does
// not tell: a brace can open a block or a list of values.
func ExpectsOperand(code string) bool {
	// The keyword cannot start an operand, so the parser says whether it wants one there.
	above := "package main\n" + code
	const mode = parser.AllErrors | parser.SkipObjectResolution
	_, err := parser.ParseFile(token.NewFileSet(), "", above+"break", mode)

	list, _ := errors.AsType[scanner.ErrorList](err)
	return slices.ContainsFunc(list, func(e *scanner.Error) bool {
		return e.Pos.Offset == len(above) && strings.HasPrefix(e.Msg, "expected operand")
	})
}
